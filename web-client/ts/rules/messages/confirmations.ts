/** Chooses the confirmations for a thread's export. Does no I/O. */
import type { Confirmation } from "../content/message.js";
import type { Party } from "../content/statement.js";
import type { AgentAddress } from "../types.js";
import { type Exported, warningsOf } from "./verdict.js";

/** A confirmation that is certified in the direct conversation with `peer`. */
export interface Confirmed extends Confirmation {
  readonly from: Party;
  readonly author: AgentAddress;
  readonly peer: AgentAddress;
  readonly postId: string;
}

/** From the best to the worst. `marked` has the right digest, and still makes the file yellow. */
const STANDINGS = ["clean", "marked", "differing"] as const;

export function standingOf(one: Confirmation, file: Exported): (typeof STANDINGS)[number] {
  const warnings = warningsOf(one, file);
  return warnings.includes("differing") ? "differing" : warnings.length > 0 ? "marked" : "clean";
}

/** The best confirmation of one member's devices. */
export function bestOf(member: Party, all: readonly Confirmed[], file: Exported): Confirmed | undefined {
  const rank = (one: Confirmed): number => STANDINGS.indexOf(standingOf(one, file));
  return all.filter(({ from }) => from === member).sort((a, b) => rank(a) - rank(b) || b.at - a.at)[0];
}
