/** `conclave operate erase-user` and the agent can be of different releases, so the form of their call and its answer is fixed here. */
import { isAgent, looksLikeDevice, userIdOf } from "../../rules/addresses.js";
import { jsonDifferences } from "../../rules/content/exact_json.js";
import { isObject } from "../../rules/content/json.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import type { AgentAddress, UserAddress } from "../../rules/types.js";

/** The agent looks up each listed device, and a call has limited time. */
const DEVICES_MAX = 32;

/** What the operator wants erased. */
export interface Erasure {
  readonly user: UserAddress;
  /** Up to 32 of the user's devices, as the Registry lists them. */
  readonly devices: readonly AgentAddress[];
}

/** What one call has erased. */
export interface Erased {
  /** If not, the caller repeats the call. */
  readonly isDone: boolean;
  readonly conversations: number;
}

/**
 * Parses the call's body. An erasure cannot be undone, so nothing is repaired or ignored.
 *
 * @throws `invalid-options` or `invalid-address`.
 */
export function parseErasure(body: ArrayBuffer): Erasure {
  const { text, value } = parseJson(body);
  if (!isObject(value)) throw invalidOptions("the body is not a JSON object");
  for (const { path, problem } of jsonDifferences(text)) throw invalidOptions(`\`${path.join(".")}\` ${problem}`);
  const { user, devices = [], ...others } = value;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw invalidOptions(`there is no field \`${unknown}\`; the fields are: user, devices`);
  const userId = userIdOf(user);
  if (userId === undefined) throw new ConclaveError("invalid-address", "`user` is `user:ID`");
  if (!Array.isArray(devices) || !devices.every(isDevice))
    throw new ConclaveError("invalid-address", "`devices` is a list of addresses such as `agent:u-…`");
  if (devices.length > DEVICES_MAX) throw invalidOptions(`one call takes at most ${DEVICES_MAX} \`devices\``);
  return { user: `user:${userId}`, devices };
}

const isDevice = (value: unknown): value is AgentAddress => isAgent(value) && looksLikeDevice(value);

function parseJson(body: ArrayBuffer): { text: string; value: unknown } {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(body);
    return { text, value: JSON.parse(text) };
  } catch {
    // Expected: the TypeError of the decoder, or a SyntaxError that would quote the body.
    throw invalidOptions("the body is not JSON in UTF-8");
  }
}
