/**
 * Signatures show that each post of an export is real, but not that later posts were left out. So this ends an export with lines in
 * which the members sign where the history ends, and the Registry signs the time. Start at `exportConversation`.
 */
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { userText } from "../../rules/users/user_text.js";
import { abortable } from "../../rules/util/abort.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { describeError } from "../../rules/util/foreign_error.js";
import {
  addressOf,
  type HeadLine,
  type Members,
  readDescriptor,
  type TimestampLine,
} from "../../rules/evidence/certified.js";
import { sleepOrThrow } from "../../time/timer.js";
import type { SignedHeads } from "../../wasm/results.js";
import { exportHistory, readLines } from "./history.js";
import { type Exporter, usersOf } from "./member_users.js";

/** How to export a conversation. */
export interface ExportOptions {
  /**
   * Asks all other members, or these, to sign where their history ends. Their endpoints answer if they are online.
   *
   * All members can see that you have asked. A report is green only if all of them have confirmed, and grey otherwise.
   */
  readonly confirm?: boolean | readonly AgentAddress[];
  /** Asks the Registry to sign the file's hash with its clock, and with the state of each member. The default is `true`. */
  readonly timestamp?: boolean;
  /**
   * `false` writes the bare history and asks nobody. A reader cannot notice a cut in such a file. An endpoint that was opened with
   * `readOnly` signs nothing, so it writes only such files.
   */
  readonly ending?: boolean;
  /** Milliseconds to wait for the members: 0 to 3,600,000, by default 10,000. The Registry gets 10 seconds of its own. */
  readonly within?: number;
  /** Cancels the export. */
  readonly signal?: AbortSignal;
}

/** An exported file, and who vouches for it. */
export interface ExportedHistory extends Blob {
  /** The other members whose confirmation is in the file. */
  readonly confirmedBy: readonly AgentAddress[];
  /** The Registry's time: RFC 3339, in UTC. `undefined` if the file has no timestamp. */
  readonly timestamp: string | undefined;
  /** One sentence for each thing that was asked for and is not in the file. The file verifies without them. */
  readonly missing: readonly string[];
}

const WITHIN_MS_MAX = 3_600_000;
const TIMESTAMP_WAIT_MS = 10_000;
/** The pause between polls for the answers grows with the time waited, between these bounds. So does the pause between requests. */
const POLL_MS = { min: 20, max: 1_000 };
/** A member answers once a second at most. */
const ASK_MS = { min: 1_200, max: 30_000 };

const parseHead = (line: string): HeadLine => JSON.parse(line) as HeadLine;
const bounded = (value: number, { min, max }: typeof POLL_MS): number => Math.min(Math.max(value, min), max);

/** @internal */
export async function exportConversation(
  client: EndpointClient,
  own: Exporter & { readonly address: AgentAddress },
  address: Address,
  options: ExportOptions,
): Promise<ExportedHistory> {
  const { confirm = false, timestamp = true, ending = !client.isReadOnly, within = 10_000, signal } = options;
  if (typeof address !== "string") throw new ConclaveError("invalid-address", "an address is a string");
  if (!(within >= 0 && within <= WITHIN_MS_MAX))
    throw invalidOptions(`\`within\` is not from 0 to ${WITHIN_MS_MAX} milliseconds`);
  if (!ending) {
    if (confirm || options.timestamp) throw invalidOptions("`confirm` and `timestamp` need an ending");
    return Object.assign(await exportHistory(client, address, signal), {
      confirmedBy: [],
      timestamp: undefined,
      missing:
        options.ending === false ? [] : ["The file has no ending, because the endpoint is open for reading only."],
    });
  }
  const { descriptor, end } = await readLines(client, address, { start: { position: 0 } }, 1, signal);
  const { conversationId, members } = readDescriptor(descriptor);
  const asked = membersToAsk(members, own.address, confirm);
  // Posts that are certified meanwhile need no confirmation, or a busy conversation could never be exported.
  const lacking = ({ confirmations }: Pick<SignedHeads, "confirmations">) => {
    const current = confirmations.map(parseHead).filter(({ records }) => records >= end[0]);
    return asked.filter(({ agentId }) => !current.some(({ member }) => member === agentId));
  };
  const { users, missing: unnamed } = await usersOf(client, members.values(), own, signal);
  const heads = await gatherHeads(
    client,
    conversationId,
    (answers) => lacking(answers).reduce((bits, { bit }) => bits + bit, 0),
    within,
    signal,
  );
  const confirmedBy = heads.confirmations.map((line) => addressOf(members, parseHead(line).member));
  const missing = lacking(heads).map(({ agent, agentId }) => {
    const userId = users.get(agent);
    const who = userId === undefined ? agent : `${userText(userId)} (on ${agent})`;
    if (heads.differing.includes(agentId)) return `${who} names a last post that this agent does not have.`;
    return confirmedBy.includes(agent) ? `${who} confirmed only an earlier post.` : `${who} did not confirm in time.`;
  });
  missing.push(...unnamed);

  const history = await exportHistory(client, address, signal, heads);
  const { x: registryKey, rotations = "" } = await client.call("registryKey", [], signal);
  const fileOf = (timestamped: boolean, ...more: string[]): Blob => {
    const format = { ...(users.size > 0 && { users: [...new Set(users.values())] }), version: 4 };
    const header = JSON.stringify({ kind: "export_header", registryKey, rotations, timestamped, ...format });
    return new Blob([`${header}\n`, history, [...heads.confirmations, heads.ending, ...more, ""].join("\n")], {
      type: history.type,
    });
  };
  try {
    if (timestamp) {
      const line = await abortable(timestampOf(client, fileOf(true), [...members.keys()]), signal);
      return Object.assign(fileOf(true, line), {
        confirmedBy,
        timestamp: (JSON.parse(line) as TimestampLine).time,
        missing,
      });
    }
  } catch (error) {
    signal?.throwIfAborted();
    missing.push(`The Registry gave no timestamp (${describeError(error)}).`);
  }
  return Object.assign(fileOf(false), { confirmedBy, timestamp: undefined, missing });
}

/** Returns the line in which the Registry dates a file's hash, and gives the states of its signers. */
async function timestampOf(client: EndpointClient, file: Blob, agentIds: string[]): Promise<string> {
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", await file.arrayBuffer()));
  return client.call("timestamp", [toBase64url(hash), agentIds], AbortSignal.timeout(TIMESTAMP_WAIT_MS));
}

function membersToAsk(members: Members, own: AgentAddress, confirm: boolean | readonly AgentAddress[]) {
  const all = [...members.values()].map((member, index) => ({ ...member, bit: 2 ** index }));
  const names = all.map(({ agent }) => agent);
  const wanted = confirm === true ? names : confirm || [];
  if (!Array.isArray(wanted) || !wanted.every((agent) => names.includes(agent))) {
    throw invalidOptions("`confirm` is not a boolean or a list of members such as `agent:bob`");
  }
  return all.filter(({ agent }) => agent !== own && wanted.includes(agent));
}

/**
 * Asks until `toAsk` has no member's bit set, or the time is up. The calling tab keeps this state, so it survives when another tab
 * takes over the engine.
 */
async function gatherHeads(
  client: EndpointClient,
  conversationId: string,
  toAsk: (answers: Pick<SignedHeads, "confirmations">) => number,
  withinMs: number,
  signal: AbortSignal | undefined,
): Promise<SignedHeads> {
  const sinceMs = Date.now();
  const started = performance.now();
  for (let memberMask = toAsk({ confirmations: [] }), askAtMs = 0; ; ) {
    const waitedMs = performance.now() - started;
    const isDue = waitedMs >= askAtMs;
    if (isDue) askAtMs = waitedMs + bounded(waitedMs, ASK_MS);
    const heads = await client.call("signHead", [conversationId, isDue ? memberMask : 0, sinceMs], signal);
    memberMask = toAsk(heads);
    if (memberMask === 0 || waitedMs >= withinMs) return heads;
    await sleepOrThrow(Math.min(bounded(waitedMs / 8, POLL_MS), withinMs - waitedMs), signal);
  }
}
