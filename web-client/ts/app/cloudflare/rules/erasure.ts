/** `conclave operate erase-user` and the agent can be of different releases, so the form of their call and its answer is fixed here. */
import { isAgent, isUser, looksLikeDevice, userIdOf } from "../../../rules/addresses.js";
import { ConclaveError, invalidOptions } from "../../../rules/errors.js";
import type { AgentAddress, UserAddress } from "../../../rules/types.js";
import { fieldsOf } from "./request.js";

/** What the operator wants erased. */
export interface Erasure {
  readonly user: UserAddress;
  /** The user's devices, as the Registry lists them. */
  readonly devices: readonly AgentAddress[];
  /** Whether the command has `--receipts`. Only an extension has any. */
  readonly receipts: boolean;
}

/** What one call has erased. An extension adds its own counts. */
export interface Erased {
  /** If not, the caller repeats the call. */
  readonly isDone: boolean;
  readonly conversations: number;
}

/** Parses the call's body. @throws `invalid-options`, `invalid-address` or `content-invalid`. */
export function parseErasure(json: Uint8Array): Erasure {
  const { user, devices = [], receipts = false } = fieldsOf(json, ["user", "devices", "receipts"]);
  if (typeof user !== "string" || !isUser(user) || userIdOf(user) === undefined)
    throw new ConclaveError("invalid-address", "`user` is `user:ID`");
  if (!Array.isArray(devices) || !devices.every((device) => isAgent(device) && looksLikeDevice(device)))
    throw new ConclaveError("invalid-address", "`devices` is a list of addresses such as `agent:u-…`");
  if (typeof receipts !== "boolean") throw invalidOptions("`receipts` is `true` or `false`");
  return { user, devices: devices as AgentAddress[], receipts };
}
