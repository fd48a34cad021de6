/**
 * Words what the server says about each signer's state. It accuses no one, because a post that a thief signed with a
 * retired key looks the same as an honest one whose device was retired before it got a checkpoint.
 */
import type { VerifiedExport } from "./verify.js";
import { formatTime } from "../rules/content/text.js";
import type { SignerState } from "../rules/evidence/signer_states.js";
import type { Finding } from "./finding_types.js";
import { inactiveMembers, uncoveredAuthorState } from "./inactive_signers.js";
import { formatList, formatNames } from "./member_names.js";

const ABSENT =
  "This report counts only those of their signatures that the server had recorded while they were active. It ignores their confirmation of where the conversation ends.";

/** Returns a sentence that says why a signer is not active. */
function stateText({ state, since = "" }: SignerState, who: string): string {
  if (state === "retired") return `The device of ${who} was retired on ${formatTime(since)}.`;
  if (state === "suspended") return `The server's operator had suspended ${who}.`;
  return state === "unknown"
    ? `The server did not list ${who}.`
    : `The timestamp does not say whether ${who} was retired or suspended.`;
}

/** What the reader should know about each state, beyond `stateText`. */
const BACKGROUND: Partial<Record<SignerState["state"], string>> = {
  retired: "A device is retired when its user stops using it, but also when it is lost or stolen.",
  unknown: "Its operator may have suspended that name or restored an older backup.",
  unstated: "Someone using a stolen key would leave that out.",
};

/** Returns the warning on a post whose author is inactive, and which no checkpoint covers. */
export const uncoveredPostText = (signer: SignerState, who: string): string =>
  `${stateText(signer, who)} This file does not prove that this message was signed while its author was active, so someone else may have written it.`;

/** Returns a sentence for the verdict box about each retired device, since none of its messages need have a mark. */
export const retirementTexts = (result: VerifiedExport): string[] =>
  result.states
    .filter(({ state }) => state === "retired")
    .map((signer) => stateText(signer, formatNames([signer], result.members)));

/**
 * Returns the finding on whether the signers were still active. Returns an empty list for a file without a timestamp,
 * whose verdict cannot be green anyway.
 */
export function signerStatesFinding(result: VerifiedExport): Finding[] {
  const { existedBefore, members, posts } = result;
  if (existedBefore === undefined) return [];
  const nameOf = (signer: SignerState): string => formatNames([signer], members);
  const asked = { topic: "states", question: "Were all the signers still active?" } as const;
  const inactive = inactiveMembers(result);
  if (inactive.length === 0) {
    const details = [
      "None had been retired or suspended when the server timestamped this file. The file does not show a later retirement, or a theft that had not yet been reported.",
    ];
    return [
      { ...asked, support: "full", answer: `Yes, on ${formatTime(existedBefore)}, according to the server`, details },
    ];
  }
  const details = [
    `The server timestamped this file on ${formatTime(existedBefore)}.`,
    ...inactive.map((signer) => [stateText(signer, nameOf(signer)), BACKGROUND[signer.state] ?? []].flat().join(" ")),
    ABSENT,
  ];
  // A comparison of two files shows a finding's answer without its details, so a retirement is mentioned in both.
  const listOf = (signers: readonly SignerState[]): string =>
    formatList(
      signers.map((signer) =>
        signer.since ? `${nameOf(signer)} (device retired on ${formatTime(signer.since)})` : nameOf(signer),
      ),
    );
  const uncovered = new Set(posts.map((_, index) => uncoveredAuthorState(result, index)));
  const doubted = inactive.filter((signer) => signer.state === "unstated" || uncovered.has(signer));
  if (doubted.length > 0)
    return [
      {
        ...asked,
        support: "none",
        concerns: ["inactive-signer"],
        answer: `Not proven for ${listOf(doubted)}`,
        details,
      },
    ];
  const answer = `Each author was active when their messages were signed, but ${listOf(inactive)} no longer ${inactive.length === 1 ? "is" : "are"}`;
  return [{ ...asked, support: "partial", concerns: ["open-end"], answer, details }];
}
