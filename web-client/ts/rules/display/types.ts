/**
 * The public types that describe how a post is displayed. A view's rows include them, and the verification report for
 * an exported history renders them as text.
 */
import type { SpoofingKind } from "../content/spoofed_text.js";
import type { DisplayPart } from "../content/text.js";
import type { AgentAddress } from "../types.js";

/**
 * A reason why a post could be misread. Only the post's author vouches for which posts had reached them, so a mark is
 * not evidence against any other member. Post numbers start at 1, and are `undefined` until the post is certified.
 *
 * Any release may add, rename or remove kinds, so handle the ones that you do not know.
 *
 * @beta
 */
export type PostMark = MarkReason & {
  /**
   * Whether the mark is a warning. If not, it is a *note*, which is routine in honest conversations. Do not display a
   * note as a warning.
   */
  readonly isWarning: boolean;
};

/**
 * The kind of a mark, and the details that belong to that kind.
 * @inline
 */
export type MarkReason =
  /** Uncertified posts changed after they were shown to this post's author, or could not be listed as seen. */
  | { readonly kind: "other-posts" }
  /**
   * The author was shown a post that is missing from the conversation, such as an offer that was later replaced or
   * withdrawn.
   */
  | { readonly kind: "missing" }
  /**
   * Some of the posts above had not reached the author. `first` and `last` are the numbers of the first and last such
   * posts that are loaded.
   */
  | { readonly kind: "crossed"; readonly first: number | undefined; readonly last: number | undefined }
  /**
   * The author was shown posts that now appear below this one, and may be replying to them. `first` is the number of
   * the first such post.
   */
  | { readonly kind: "overtaking"; readonly first: number | undefined }
  /**
   * The author was shown posts in a different order from the current one. `order` lists their numbers as the author saw
   * them.
   */
  | { readonly kind: "reordered"; readonly order: readonly (number | undefined)[] }
  /**
   * The author's statement of which posts they had seen could not be checked, because it refers to posts that are not
   * loaded. This mark never appears in the verification report for an exported history.
   */
  | { readonly kind: "unchecked" }
  /**
   * The post does not record what its author had seen, and may be replying to post number `possibleReplyTo` rather than
   * to the post directly above it.
   */
  | { readonly kind: "no-context"; readonly possibleReplyTo: number | undefined }
  /** The post replies to a post that does not appear above it. */
  | { readonly kind: "stray-reply" }
  | { readonly kind: "spoofing"; readonly spoofing: SpoofingKind };

/**
 * A quotation of the post that a reply refers to, according to the reply's author. Two posts can start with the same
 * text, so always show which post is quoted.
 */
export interface Quotation {
  readonly hash: string;
  readonly author: AgentAddress;
  /** The quoted post's number, starting at 1, or `undefined` until it is certified. */
  readonly number: number | undefined;
  /**
   * Roughly the first 400 characters of the quoted post, ready to display. It never ends in the middle of a number or a
   * file name, so do not truncate it further.
   */
  readonly text: string;
  /** Whether `text` is truncated. If it is, tell the reader. */
  readonly isShortened: boolean;
  /** Whether the quoted post is directly above the reply. */
  readonly isRightAbove: boolean;
}

/**
 * The information needed to display a post, which is the same in every page and report. Render its `parts`,
 * `quotation`, `marks` and `isRetired`.
 */
export interface PostDisplay {
  /** All parts of the post except the context, in their original order. */
  readonly parts: readonly DisplayPart[];
  /**
   * All parts except files, as a single string. Data is shown as JSON, and hidden characters as visible placeholders.
   */
  readonly text: string;
  /**
   * The time at which the author claims to have written the post, in milliseconds since the epoch, or `undefined` if
   * the post has no context. It is not verified, so present it as the author's claim.
   */
  readonly at: number | undefined;
  /**
   * The post that this one replies to. It is `undefined` if this post is not a reply, and `not-shown` if the target is
   * hidden, not loaded or not above this post.
   */
  readonly quotation: Quotation | "not-shown" | undefined;
  readonly marks: readonly PostMark[];
  /**
   * Whether the author is a retired or suspended device, with no evidence that the post predates the retirement or
   * suspension. If so, warn the reader.
   */
  readonly isRetired: boolean;
}
