import { type ShownPart } from "../content/text.js";
import type { ExportVerification } from "../verify.js";
/** A reason why a message could be misread. */
export interface Mark {
  /** The finding that it weakens. */
  readonly topic: "order" | "wording";
  /** Whole sentences, which quote nothing from the post. */
  readonly text: string;
}
/** A post, in the words that the page and the commands show. */
export interface ReportedMessage {
  /** Counts from 1. */
  readonly number: number;
  /** The author's name, or the user of a device. */
  readonly author: string;
  /** A sentence with the time that the author claims; `undefined` for a post without a context. */
  readonly written: string | undefined;
  /** The earlier message that this one answers: a line that names it, and its words. */
  readonly repliesTo:
    | {
        readonly title: string;
        readonly text: string;
      }
    | undefined;
  readonly parts: readonly ShownPart[];
  readonly marks: readonly Mark[];
  /** A sentence with the members that signed and stored it. */
  readonly signers: string;
}
/** How far two clocks may differ before the report warns. */
export declare const TIME_GAP_MS_MAX = 300000;
/** Returns the verified posts of a file, with their marks. */
export declare function reportMessages(result: ExportVerification): ReportedMessage[];
