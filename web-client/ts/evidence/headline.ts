/** A reader may read only a report's first line. So that line begins with what the signatures prove, and names who signed. */
import type { VerifiedExport } from "./verify.js";
import type { AgentAddress } from "../rules/types.js";
import { namesText } from "./names.js";
import { hasMore, misdatedOf, reachOf } from "./reach.js";

/** More members than this are counted. The summary and the findings name them. */
const NAMES_MAX = 4;

function whoText(some: readonly { readonly agent: AgentAddress }[], { members }: VerifiedExport): string {
  if (some.length <= NAMES_MAX) return namesText(some, members);
  return `${some.length === members.length ? "all" : `${some.length} of the`} ${members.length} members`;
}

/** Names only the members whose own signatures cover every message. Until the server is checked, a name proves nobody. */
export function provenText(result: VerifiedExport, isKeyTrusted: boolean): string {
  const { length } = result.posts;
  if (length === 0) return "This file has no messages";
  const signers = whoText(
    result.members.filter(({ agent }) => reachOf(agent, result) >= length),
    result,
  );
  const what = length === 1 ? "This message is" : `These ${length} messages, in this order, are`;
  return `${what} signed ${isKeyTrusted ? "by" : "in the name of"} ${signers}`;
}

/** Says what is missing for a proof that no message follows. It continues a sentence after "but". */
export function openEndText(result: VerifiedExport): string {
  const { complete, members, posts, fromFirstPost } = result;
  if (!fromFirstPost) return "the file is only an excerpt";
  if (complete.length === 0) return "nobody has confirmed that none follows";
  const waiting = complete.filter(hasMore);
  const silent = members.filter(
    ({ agent }) => !complete.some((word) => word.agent === agent && word.posts === posts.length),
  );
  const { postdated, stale } = misdatedOf(result);
  const reasons = [
    silent.length > 0 &&
      `${whoText(silent, result)} ${silent.length === 1 ? "has" : "have"} not confirmed that none follows`,
    waiting.length > 0 && `${whoText(waiting, result)} had unfinished messages`,
    postdated.length + stale.length > 0 && "the confirmations that none follows do not fit the file's date",
  ];
  return reasons.filter(Boolean).join(", and ");
}
