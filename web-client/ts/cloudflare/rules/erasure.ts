/**
 * Defines the request and response of the erase call. The format must remain stable, because
 * `conclave operate erase-user` and the agent may come from different releases.
 */
import { isAgent, looksLikeDevice, parseUserId } from "../../rules/addresses.js";
import { jsonDifferences } from "../../rules/content/json_differences.js";
import { isObject } from "../../rules/content/json.js";
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import type { AgentAddress, UserAddress } from "../../rules/types.js";

/** The maximum number of devices per erase request. Each needs a Registry lookup, and a call has limited time. */
const DEVICES_MAX = 32;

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
}

/**
 * Parses the body of an erase request. Parsing is strict, with nothing repaired or ignored, because an erasure cannot
 * be undone.
 *
 * @throws `invalid-options` or `invalid-address`.
 */
export function parseEraseRequest(body: ArrayBuffer): EraseRequest {
  const { text, value } = parseJson(body);
  if (!isObject(value)) throw invalidOptionsError("the body is not a JSON object");
  for (const { path, problem } of jsonDifferences(text)) throw invalidOptionsError(`\`${path.join(".")}\` ${problem}`);
  const { user, devices = [], ...others } = value;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw invalidOptionsError(`unknown field \`${unknown}\`; the fields are: user, devices`);
  const userId = parseUserId(user);
  if (userId === undefined) throw new ConclaveError("invalid-address", "`user` must be `user:ID`");
  if (!Array.isArray(devices) || !devices.every(isDevice))
    throw new ConclaveError("invalid-address", "`devices` must be an array of addresses such as `agent:u-…`");
  if (devices.length > DEVICES_MAX) throw invalidOptionsError(`one call takes at most ${DEVICES_MAX} \`devices\``);
  return { user: `user:${userId}`, devices };
}

const isDevice = (value: unknown): value is AgentAddress => isAgent(value) && looksLikeDevice(value);

function parseJson(body: ArrayBuffer): { text: string; value: unknown } {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(body);
    return { text, value: JSON.parse(text) };
  } catch {
    // Expected: the decoder's TypeError, or a SyntaxError whose message would quote the body.
    throw invalidOptionsError("the body is not valid UTF-8 JSON");
  }
}
