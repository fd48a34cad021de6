/** The public types of what a post shows. A row of a view has them, and the report on an export puts them into words. */
import type { Disguise } from "../content/disguised_text.js";
import type { ShownPart } from "../content/text.js";
import type { AgentAddress } from "../types.js";

/**
 * A reason why a post could be misread. What an author was shown is only that author's word, so a mark blames no other member.
 * A post's number counts from 1, and is `undefined` until the post is certified.
 */
export type PostMark =
  /** Its author was shown other posts than those above it. They were replaced or reordered, or she wrote below a gap. */
  | { readonly kind: "other-posts" }
  /** Its author was shown a post that is not here. So nothing proves that she was shown those above it. */
  | { readonly kind: "missing" }
  /** Its author had not seen some of the others' posts above it. These are the numbers of the first and the last that are loaded. */
  | { readonly kind: "crossed"; readonly first: number | undefined; readonly last: number | undefined }
  /** Its author had seen posts that stand below it, and may answer those. This is the number of the first. */
  | { readonly kind: "overtaking"; readonly first: number | undefined }
  /** The posts that its author was shown could not be compared: some are not loaded, or they are more than 1,024. */
  | { readonly kind: "unchecked" }
  /** It does not say what its author was shown, and may answer the post with this number in place of the one above. */
  | { readonly kind: "no-context"; readonly meant: number | undefined }
  /** It replies to a post that is not above it. */
  | { readonly kind: "stray-reply" }
  | { readonly kind: "disguise"; readonly disguise: Disguise };

/** The post that another one answers, by the word of the answer's author. Two posts can begin alike, so always name it. */
export interface Quotation {
  readonly hash: string;
  readonly author: AgentAddress;
  /** Counts from 1; `undefined` until the post is certified. */
  readonly number: number | undefined;
  /** About its first 400 characters, ready to show. It ends inside no number and no file's name. Show all of it. */
  readonly text: string;
  /** Whether the post says more than `text`. Tell the reader. */
  readonly isShortened: boolean;
  /** Whether the post stands right above its answer. */
  readonly isRightAbove: boolean;
}

/** What a post shows, on every page and in every report. Draw its `parts`, `quotation`, `marks` and `isRetired`. */
export interface PostDisplay {
  /** Everything but the context, in the author's order. */
  readonly parts: readonly ShownPart[];
  /** The parts other than files, as one text. Data is JSON, and hidden characters are marked. */
  readonly text: string;
  /**
   * The date that the author gave the post, in milliseconds since the epoch. It can be false, so say whose word it is. A post without a
   * context has none.
   */
  readonly at: number | undefined;
  /** `undefined` if the post replies to none, and `not-shown` if that post is hidden, not loaded or not above it. */
  readonly quotation: Quotation | "not-shown" | undefined;
  readonly marks: readonly PostMark[];
  /** The author is a retired or suspended device, and nothing shows that the post is older than that. Warn the reader. */
  readonly isRetired: boolean;
}
