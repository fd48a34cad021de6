/**
 * Adds the *ending* to an export: lines in which the members sign where the history ends and the Registry signs a
 * timestamp. The posts' own signatures prove that each post is genuine, but cannot reveal that later posts were cut
 * off. Start at `exportConversation`.
 */
import { canonicalAddress } from "../../rules/addresses.js";
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { formatUserId } from "../../rules/users/format_user_id.js";
import { abortable } from "../../rules/util/abort.js";
import { describeError } from "../../rules/util/foreign_error.js";
import {
  memberAddress,
  type SignedHeadLine,
  type Members,
  readDescriptor,
  type TimestampLine,
} from "../../rules/evidence/history_lines.js";
import { sleepOrThrow } from "../../time/timer.js";
import type { SignedHistoryHeads } from "../../wasm/result_types.js";
import { checkpointLines, fetchTimestampLine, headerLine } from "./export_metadata_lines.js";
import { exportHistory, readLines } from "../../store/history.js";
import { type ExportingAgent, resolveUserIds } from "./member_user_ids.js";

/** Options for exporting a conversation. */
export interface ExportOptions {
  /**
   * Asks the other members to sign where their history ends: all of them if `true`, or only those listed. Their
   * endpoints respond if they are online.
   *
   * All members can see that you have asked. The report on the file is green (complete) only if every member has
   * confirmed, and grey (end unconfirmed) otherwise.
   */
  readonly confirm?: boolean | readonly AgentAddress[];
  /**
   * Whether to ask the Registry to sign the file's hash, together with the current time and each member's status.
   * Defaults to `true`.
   */
  readonly timestamp?: boolean;
  /**
   * Whether to end the file with signed statements of where the history ends. `false` writes the bare history and
   * contacts nobody. That file has no checkpoints, and a reader cannot detect whether it was truncated. An endpoint
   * opened with `readOnly` cannot sign, so it writes only bare histories.
   */
  readonly ending?: boolean;
  /**
   * How long to wait for the members' confirmations, in milliseconds: 0 to 3,600,000, and 10,000 by default. The
   * Registry has a separate timeout of 10 seconds.
   */
  readonly timeoutMs?: number;
  /** Cancels the export. */
  readonly signal?: AbortSignal;
}

/** An exported history file, with information about who vouches for it. */
export interface ExportedHistory extends Blob {
  /** The other members whose confirmation is in the file. */
  readonly confirmedBy: readonly AgentAddress[];
  /** The time of the Registry's timestamp, in RFC 3339 format and UTC, or `undefined` if the file has no timestamp. */
  readonly timestamp: string | undefined;
  /**
   * A sentence describing each requested item that could not be included in the file. The file still verifies without
   * them.
   */
  readonly missing: readonly string[];
}

const TIMEOUT_MS_MAX = 3_600_000;
/**
 * The bounds on the pause between polls for confirmations. The pause grows with the time spent waiting, as does the
 * pause between requests.
 */
const POLL_MS = { min: 20, max: 1_000 };
/** The bounds on the pause between repeated requests for confirmation. A member responds at most once per second. */
const REQUEST_INTERVAL_MS = { min: 1_200, max: 30_000 };

const parseHead = (line: string): SignedHeadLine => JSON.parse(line) as SignedHeadLine;
const clamp = (value: number, { min, max }: typeof POLL_MS): number => Math.min(Math.max(value, min), max);

/** @internal */
export async function exportConversation(
  client: EndpointClient,
  own: ExportingAgent,
  address: Address,
  options: ExportOptions,
): Promise<ExportedHistory> {
  const { confirm = false, timestamp = true, ending = !client.isReadOnly, timeoutMs = 10_000, signal } = options;
  if (typeof address !== "string") throw new ConclaveError("invalid-address", "the address must be a string");
  if (!(timeoutMs >= 0 && timeoutMs <= TIMEOUT_MS_MAX))
    throw invalidOptionsError(`\`timeoutMs\` must be from 0 to ${TIMEOUT_MS_MAX} milliseconds`);
  if (!ending) {
    if (confirm || options.timestamp) throw invalidOptionsError("`confirm` and `timestamp` require `ending`");
    return Object.assign(await exportHistory(client, address, signal), {
      confirmedBy: [],
      timestamp: undefined,
      missing: options.ending === false ? [] : ["The file has no ending because the endpoint is read-only."],
    });
  }
  const { descriptor, end } = await readLines(client, address, { start: { position: 0 } }, 1, signal);
  const { conversationId, members } = readDescriptor(descriptor);
  const asked = selectConfirmingMembers(members, own.address, confirm);
  // A confirmation need not cover posts that are certified after the export started, or a busy conversation could never
  // be exported.
  const unconfirmedMembers = ({ confirmations }: Pick<SignedHistoryHeads, "confirmations">) => {
    const current = confirmations.map(parseHead).filter(({ records }) => records >= end[0]);
    return asked.filter(({ agentId }) => !current.some(({ member }) => member === agentId));
  };
  const { users, missing: unnamed } = await resolveUserIds(client, members.values(), own, signal);
  const heads = await collectSignedHeads(
    client,
    conversationId,
    (responses) => unconfirmedMembers(responses).reduce((bits, { bit }) => bits + bit, 0),
    timeoutMs,
    signal,
  );
  const confirmedBy = heads.confirmations.map((line) => memberAddress(members, parseHead(line).member));
  const missing = unconfirmedMembers(heads).map(({ agent, agentId }) => {
    const userId = users.get(agent);
    const who = userId === undefined ? agent : `${formatUserId(userId)} (on ${agent})`;
    if (heads.differing.includes(agentId)) return `${who} reported a last post that this agent does not have.`;
    return confirmedBy.includes(agent) ? `${who} confirmed only an earlier post.` : `${who} did not confirm in time.`;
  });
  missing.push(...unnamed);

  const history = await exportHistory(client, address, signal, heads);
  const range = { from: 0, end: heads.end[0], timestamped: timestamp };
  const checkpoints = await checkpointLines(client, canonicalAddress(address, own.address), range, signal);
  const key = await client.call("registryKey", [], signal);
  const buildFile = (timestamped: boolean, ...more: string[]): Blob => {
    const header = headerLine("whole", key, users.values(), timestamped);
    const ending = [...heads.confirmations, heads.ending, ...more, ""].join("\n");
    return new Blob([`${header}\n`, history, checkpoints, ending], { type: history.type });
  };
  try {
    if (timestamp) {
      const line = await abortable(fetchTimestampLine(client, buildFile(true), members), signal);
      return Object.assign(buildFile(true, line), {
        confirmedBy,
        timestamp: (JSON.parse(line) as TimestampLine).time,
        missing,
      });
    }
  } catch (error) {
    signal?.throwIfAborted();
    missing.push(`The Registry did not provide a timestamp (${describeError(error)}).`);
  }
  return Object.assign(buildFile(false), { confirmedBy, timestamp: undefined, missing });
}

function selectConfirmingMembers(members: Members, own: AgentAddress, confirm: boolean | readonly AgentAddress[]) {
  const all = [...members.values()].map((member, index) => ({ ...member, bit: 2 ** index }));
  const names = all.map(({ agent }) => agent);
  const wanted = confirm === true ? names : confirm || [];
  if (!Array.isArray(wanted) || !wanted.every((agent) => names.includes(agent))) {
    throw invalidOptionsError("`confirm` must be a boolean or an array of members such as `agent:bob`");
  }
  return all.filter(({ agent }) => agent !== own && wanted.includes(agent));
}

/**
 * Requests confirmations of the history's end until `unconfirmedMask`, which returns a bitmask of the members that have
 * yet to confirm, returns 0 or `timeoutMs` has elapsed. The calling tab holds this state, so it survives if another tab
 * takes over the engine.
 */
async function collectSignedHeads(
  client: EndpointClient,
  conversationId: string,
  unconfirmedMask: (responses: Pick<SignedHistoryHeads, "confirmations">) => number,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<SignedHistoryHeads> {
  const sinceMs = Date.now();
  const started = performance.now();
  for (let memberMask = unconfirmedMask({ confirmations: [] }), askAtMs = 0; ; ) {
    const waitedMs = performance.now() - started;
    const isDue = waitedMs >= askAtMs;
    if (isDue) askAtMs = waitedMs + clamp(waitedMs, REQUEST_INTERVAL_MS);
    const heads = await client.call("signHead", [conversationId, isDue ? memberMask : 0, sinceMs], signal);
    memberMask = unconfirmedMask(heads);
    if (memberMask === 0 || waitedMs >= timeoutMs) return heads;
    await sleepOrThrow(Math.min(clamp(waitedMs / 8, POLL_MS), timeoutMs - waitedMs), signal);
  }
}
