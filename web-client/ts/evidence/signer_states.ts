/**
 * The finding that reports each signer's state, as known to the server. It accuses no one, because a file that a thief
 * signed with a retired key looks the same as one whose signer retired it after an honest deal.
 */
import type { VerifiedExport } from "./verify.js";
import { formatTime } from "../rules/content/text.js";
import type { SignerState } from "../rules/evidence/signer_states.js";
import type { AgentAddress } from "../rules/types.js";
import type { Finding } from "./finding_types.js";
import { formatList, formatNames } from "./member_names.js";

/**
 * Returns an explanation of why the file does not prove that a signer was still active, or `undefined` if it does prove
 * that.
 */
function signerConcernText({ state, since = "" }: SignerState, who: string): string | undefined {
  switch (state) {
    case "active":
      return undefined;
    case "retired":
      return `The device of ${who} was retired on ${formatTime(since)}. A device is retired when its user stops using it, but also when it is lost or stolen. This file does not prove that the device's signatures were made before then. A copy with an earlier timestamp would.`;
    case "suspended":
      return `The server's operator had suspended ${who}. This file does not prove that the signatures were made before the suspension.`;
    case "unknown":
      return `The server did not list ${who}. Its operator may have suspended that name or restored an older backup.`;
    case "unstated":
      return `The timestamp does not say whether ${who} was retired or suspended. Someone using a stolen key would leave that out.`;
  }
}

/**
 * Returns the finding on whether the signers were still active. Returns an empty list for a file without a timestamp,
 * whose verdict cannot be green anyway.
 */
export function signerStatesFinding({ states, existedBefore, members }: VerifiedExport): Finding[] {
  if (existedBefore === undefined) return [];
  const nameOf = (agent: AgentAddress): string => formatNames([{ agent }], members);
  const asked = { topic: "states", question: "Were all the signers still active?" } as const;
  const inactive = states.filter(({ state }) => state !== "active");
  if (inactive.length === 0) {
    const details = [
      "None had been retired or suspended when the server timestamped this file. The file does not show a later retirement, or a theft that had not yet been reported.",
    ];
    return [
      { ...asked, support: "full", answer: `Yes, on ${formatTime(existedBefore)}, according to the server`, details },
    ];
  }
  // The verdict box shows a finding's answer without its details, so a retirement is mentioned in both.
  const names = inactive.map(({ agent, state, since = "" }) =>
    state === "retired" ? `${nameOf(agent)} (device retired on ${formatTime(since)})` : nameOf(agent),
  );
  const answer = `Not proven for ${formatList(names)}`;
  const details = [
    `The server timestamped this file on ${formatTime(existedBefore)}.`,
    ...states.flatMap((signer) => signerConcernText(signer, nameOf(signer.agent)) ?? []),
  ];
  return [{ ...asked, support: "none", concerns: ["inactive-signer"], answer, details }];
}
