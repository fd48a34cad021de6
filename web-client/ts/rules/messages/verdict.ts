/** Decides whether a thread's valid export is green, and why not (`docs/thread-format.md`). Start at `doubtsOf`. Does no I/O. */
import type { Confirmation, MessagePayload } from "../content/message.js";
import type { Party } from "../content/statement.js";

/** How far a member's time may be from an export's timestamp. */
export const TIMESTAMP_GAP_MS = 300_000;

/** What a file says, after all its signatures are verified. */
export interface ThreadFacts {
  readonly members: readonly Party[];
  /** In the order of `inOrder`. */
  readonly messages: readonly (MessagePayload & { readonly hash: string })[];
  /** Of these messages. */
  readonly digest: string;
  /** At most one of each member. `from` is the member whose device wrote it. */
  readonly confirmations: readonly (Confirmation & { readonly from: Party })[];
  /** The Registry's time, in milliseconds since the epoch. */
  readonly timestamp: number | undefined;
}

/** A reason why a thread's export is yellow. `docs/thread-format.md` defines each. */
export type ThreadWarning =
  | "empty"
  | "unconfirmed"
  | "differing"
  | "stale"
  | "lacking"
  | "since"
  | "mixed"
  | "retired"
  | "crossed"
  | "postdated"
  | "undated";

/** A warning about a member's confirmation, about a message and its author, or about the whole file. */
export interface Doubt {
  readonly warning: ThreadWarning;
  readonly member?: Party;
  /** Of the message, from 0. */
  readonly position?: number;
  /** For `crossed`: how many of the messages above it the author did not have. It is 0 if only the one that it answers is below it. */
  readonly without?: number;
  /** For `crossed`: the position of one of them, if the file shows it. */
  readonly example?: number | undefined;
}

const applying = (tests: Partial<Record<ThreadWarning, boolean>>): ThreadWarning[] =>
  (Object.keys(tests) as ThreadWarning[]).filter((warning) => tests[warning]);

/** The earliest time that one of the messages has. */
export const beginOf = (messages: readonly Pick<MessagePayload, "at">[]): number =>
  messages.reduce((least, { at }) => Math.min(least, Date.parse(at)), Infinity);

/** What a confirmation is compared with. */
export interface Exported {
  readonly digest: string;
  /** See {@link beginOf}. */
  readonly begin: number;
  readonly timestamp?: number | undefined;
}

/** Why a confirmation makes a file yellow. Its exporter goes by the same rule as its reader. */
export const warningsOf = (said: Confirmation, { digest, begin, timestamp = said.at }: Exported): ThreadWarning[] =>
  applying({
    differing: said.digest !== digest,
    stale: Math.abs(timestamp - said.at) > TIMESTAMP_GAP_MS,
    since: said.since > begin,
    mixed: said.mixed,
    retired: said.retired.length > 0,
  });

function memberDoubts({ members, messages, digest, confirmations, timestamp }: ThreadFacts): Doubt[] {
  const file = { digest, begin: beginOf(messages), timestamp };
  return members.flatMap((member) => {
    const said = confirmations.find(({ from }) => from === member);
    return (said ? warningsOf(said, file) : ["unconfirmed" as const]).map((warning) => ({ warning, member }));
  });
}

function messageDoubts({ messages, confirmations, timestamp = Infinity }: ThreadFacts): Doubt[] {
  const positions = new Map(messages.map(({ hash }, position) => [hash, position]));
  const isClosed = messages.every(({ parents }) => parents.every((parent) => positions.has(parent)));
  return messages.flatMap(({ hash, by: member, at, parents, had, replyTo, mixed }, position) => {
    // Its ancestors end at its last parent. So whatever `had` claims, its author has signed that she lacked the messages after that.
    const next = isClosed && !mixed ? Math.max(-1, ...parents.map((one) => positions.get(one) ?? -1)) + 1 : position;
    const without = position - Math.min(had, next);
    const crossing = { without, example: next < position ? next : undefined };
    return applying({
      lacking: had > position || [...parents, replyTo ?? hash].some((named) => !positions.has(named)),
      mixed,
      retired: confirmations.some(({ retired }) => retired.includes(hash)),
      crossed: without > 0 || (positions.get(replyTo ?? hash) ?? 0) > position,
      postdated: Date.parse(at) - timestamp > TIMESTAMP_GAP_MS,
    }).map((warning) => ({ warning, member, position, ...(warning === "crossed" && crossing) }));
  });
}

/** Without a doubt, every member has exactly these messages, and the author of each had exactly those above it. */
export function doubtsOf(facts: ThreadFacts): Doubt[] {
  const whole = applying({ empty: facts.messages.length === 0, undated: facts.timestamp === undefined });
  return [...whole.map((warning) => ({ warning })), ...memberDoubts(facts), ...messageDoubts(facts)];
}
