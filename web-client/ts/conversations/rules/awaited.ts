/**
 * A post is certified only when enough members have signed it, and a person wants to know who is missing. This file decides for whom a
 * conversation waits. Does no I/O. Start at `waitOf`.
 *
 * The engine reports a stall only after half a minute, and a visit can be shorter. So the age of the uncertified posts counts too.
 */
import { readingOf } from "../../rules/display/display.js";
import type { PostEvent } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";
import type { MemberFacts } from "./membership.js";

/** A member that is online certifies a post within this time. */
const PATIENCE_MS = 5_000;

export interface WaitFacts {
  readonly own: AgentAddress;
  readonly members: readonly MemberFacts[];
  /** The uncertified posts, oldest first. */
  readonly pending: readonly PostEvent[];
  /** The members that the engine names in a stall or a recovery. */
  readonly missing: readonly AgentAddress[];
  /** When the viewer last saw the history grow; `-Infinity` if it has not. */
  readonly grownAt: number;
  readonly now: number;
}

export interface Wait {
  readonly awaited: readonly AgentAddress[];
  /** When time alone changes the result; `Infinity` if it does not. */
  readonly changesInMs: number;
}

/** Who must take a post's next step. */
function nextSteps({ stage, author, signedBy, storedBy }: PostEvent, { own, members }: WaitFacts): AgentAddress[] {
  if (stage === "sent" && author !== own) return [author];
  const done = stage === "stored" ? storedBy : signedBy;
  return members.map(({ agent }) => agent).filter((agent) => !done.includes(agent));
}

export function waitOf(facts: WaitFacts): Wait {
  const retired = facts.members.flatMap(({ agent, device }) => (device === "retired" ? [agent] : []));
  // A post that has not left waits for the network, and one that only a retired author can propose waits for nobody.
  const published = facts.pending.filter(
    ({ stage, author }) => stage !== "recorded" && !(stage === "sent" && retired.includes(author)),
  );
  // Posts are certified one at a time, so only one of them waits for members.
  const next = published.find(({ stage }) => stage !== "sent") ?? published[0];
  const oldest = published.reduce(
    (time, { content }) => Math.min(time, readingOf(content).context?.at ?? Infinity),
    Infinity,
  );
  // While a backlog is certified, its posts are old, and yet nobody is missing.
  const dueInMs = Math.max(oldest, facts.grownAt) + PATIENCE_MS - facts.now;
  const late = next !== undefined && dueInMs <= 0 ? nextSteps(next, facts) : [];
  return {
    awaited: [...new Set([...late, ...facts.missing])].filter(
      (agent) => agent !== facts.own && !retired.includes(agent),
    ),
    changesInMs: dueInMs > 0 ? dueInMs : Infinity,
  };
}
