/**
 * Defines the requests and responses of the erase and purge calls. The format must remain stable, because
 * `conclave operate erase-user` and the agent may come from different releases.
 */
import { isAgent, looksLikeDevice, parseUserId } from "../../rules/addresses.js";
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import type { AgentAddress, UserAddress } from "../../rules/types.js";
import { parseFields } from "./request_fields.js";

/** The maximum number of devices per erase request. Each needs a Registry lookup, and a call has limited time. */
const DEVICES_MAX = 32;

/** The maximum number of topics, and of files, in a purge request or response. */
export const PURGE_ITEMS_MAX = 256;

/** A group topic (17 bytes) or an invitation topic (33 bytes), in lowercase hex. */
const TOPIC = /^(00[0-9a-f]{32}|01[0-9a-f]{64})$/;
const DIGEST = /^[0-9a-f]{64}$/;

/** The operator's request to erase a user. */
export interface EraseRequest {
  readonly user: UserAddress;
  /** Up to 32 of the user's devices, as listed by the Registry. */
  readonly devices: readonly AgentAddress[];
}

/** The progress made by one erase call. */
export interface EraseProgress {
  /** Whether the erasure is complete. If not, the caller must repeat the call. */
  readonly isDone: boolean;
  readonly conversations: number;
  /** The ids of the orders that this call deleted while their actions were running, so that they have no outcome. */
  readonly unknownOrders?: readonly string[];
}

/** The operator's request to delete what the agent keeps for erased topics and files. An empty one changes nothing. */
export interface PurgeRequest {
  /** The topics from an earlier response that the backend has since deleted. */
  readonly topics: readonly string[];
  /** The digests of the files that the backend is about to delete. */
  readonly files: readonly string[];
}

/** The response to a purge request. */
export interface PurgeProgress {
  /** The next topics of erased conversations that the backend must delete. Empty once there are none left. */
  readonly topics: readonly string[];
}

/**
 * Parses the body of an erase request. Parsing is strict, with nothing repaired or ignored, because an erasure cannot
 * be undone.
 *
 * @throws `invalid-options` or `invalid-address`.
 */
export function parseEraseRequest(body: ArrayBuffer): EraseRequest {
  const { user, devices = [] } = parseFields(body, ["user", "devices"]);
  const userId = parseUserId(user);
  if (userId === undefined) throw new ConclaveError("invalid-address", "`user` must be `user:ID`");
  if (!Array.isArray(devices) || !devices.every(isDevice))
    throw new ConclaveError("invalid-address", "`devices` must be an array of addresses such as `agent:u-…`");
  if (devices.length > DEVICES_MAX) throw invalidOptionsError(`one call takes at most ${DEVICES_MAX} \`devices\``);
  return { user: `user:${userId}`, devices };
}

/**
 * Parses the body of a purge request, as strictly as an erase request.
 *
 * @throws `invalid-options`.
 */
export function parsePurgeRequest(body: ArrayBuffer): PurgeRequest {
  const { topics = [], files = [] } = parseFields(body, ["topics", "files"]);
  return { topics: parseHexList("topics", topics, TOPIC), files: parseHexList("files", files, DIGEST) };
}

function parseHexList(field: string, value: unknown, pattern: RegExp): string[] {
  if (!Array.isArray(value) || !value.every((item) => typeof item === "string" && pattern.test(item)))
    throw invalidOptionsError(`\`${field}\` must be an array of valid ids in lowercase hex`);
  if (value.length > PURGE_ITEMS_MAX)
    throw invalidOptionsError(`one call takes at most ${PURGE_ITEMS_MAX} \`${field}\``);
  return value;
}

const isDevice = (value: unknown): value is AgentAddress => isAgent(value) && looksLikeDevice(value);
