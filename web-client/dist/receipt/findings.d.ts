import type { FileMatching } from "../report/files.js";
import { type Finding } from "../report/findings.js";
import type { Receipt } from "./read.js";
/** A finding, and the words that follow "but" in the headline unless it has full support. */
export interface Doubted extends Finding {
  readonly doubt: string;
}
/**
 * Whether a decision counted.
 *
 * - `confirmed`: the asker says so.
 * - `unconfirmed`: the receipt has no outcome. Anybody can remove one and have the rest dated again.
 * - `preceded`: the asker says that another decision counted, with the same result.
 * - `contradicted`: the asker reports another result.
 * - `late`: the device's own time is after the deadline, and the asker does not confirm the decision.
 */
export type Standing = "confirmed" | "unconfirmed" | "preceded" | "contradicted" | "late";
export declare function standingOf(receipt: Receipt): Standing;
/** Those about wording and files are left out if the receipt gives nothing to say. */
export declare function findingsOf(receipt: Receipt, matching: FileMatching, isKeyTrusted: boolean): Doubted[];
