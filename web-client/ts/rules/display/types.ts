/** The public types of what a post shows. A row of a view has them, and the report on an export puts them into words. */
import type { Disguise } from "../content/disguised_text.js";
import type { ShownPart } from "../content/text.js";
import type { AgentAddress } from "../types.js";

/**
 * A reason why a post could be misread. Only its author says which posts had reached them, so a mark blames no other
 * member. A post's number counts from 1, and is `undefined` until the post is certified.
 *
 * `crossed`, `overtaking`, `reordered` and `no-context` are *notes*, which honest conversations get every day. The
 * other kinds are warnings. Any release may add kinds.
 */
export type PostMark =
  /** Uncertified posts changed after the author was shown them, or there were more than a context can list. */
  | { readonly kind: "other-posts" }
  /** The author was shown a post that is not here, for example an offer that was then replaced or withdrawn. */
  | { readonly kind: "missing" }
  /** Some posts above had not reached the author. These are the numbers of the first and the last that are loaded. */
  | { readonly kind: "crossed"; readonly first: number | undefined; readonly last: number | undefined }
  /** The author was shown posts that now stand below, and may be answering those. This is the number of the first. */
  | { readonly kind: "overtaking"; readonly first: number | undefined }
  /** The author was shown the posts with these numbers in this order, which is not their order here. */
  | { readonly kind: "reordered"; readonly order: readonly (number | undefined)[] }
  /** The context names posts that are not loaded, so it could not be checked. A report never has this mark. */
  | { readonly kind: "unchecked" }
  /** The post has no context, and may answer the post with this number instead of the one above. */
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
