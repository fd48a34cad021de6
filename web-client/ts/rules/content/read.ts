/**
 * Parses the data parts that Conclave's own programs write, so that every reader interprets a post's content the same
 * way. Start at `readContent`.
 *
 * A part is recognised only if it has exactly the expected form and position. Otherwise a post could carry text that
 * one reader shows and another omits.
 */
import type { Content, ContentPart, JsonValue } from "../types.js";
import {
  FILE_BYTES_MAX,
  type Schema,
  matchesSchema,
  is32Bytes,
  isMediaType,
  isSha256,
  isTime,
  patternValidator,
} from "./field_validators.js";
import { isObject } from "./json.js";

/** The maximum combined number of hashes in a context's `announced` and `meanwhile` lists. */
export const LISTED_POSTS_MAX = 64;

/**
 * The last part of a post, in which the author states which posts had reached them. The author signs the statement, but
 * nobody else vouches for it.
 *
 * A post has *reached* a person once any part of it has been on their screen or it has been marked as read. For a
 * program, every post up to the one that it is replying to counts as reached.
 *
 * `announced` and `meanwhile` together hold at most 64 hashes, with no duplicates. Empty lists are omitted from a
 * signed context.
 */
export interface PostContext {
  /**
   * The time at which the author claims to have written the post, in milliseconds since the epoch. It is not verified.
   */
  readonly at: number;
  /**
   * The `hash` of a **certified** post such that it and all earlier posts had reached the author, or `null`. This is
   * normally the latest such post by another member. It must be certified, because the posts before an uncertified one
   * can still be replaced.
   *
   * Capture it when the user starts typing. Otherwise a post that arrives just before they press Enter counts as
   * reached.
   */
  readonly after: string | null;
  /**
   * The hashes of other members' uncertified posts that had reached the author, in the order in which they were shown.
   * A view's `send` fills this in.
   */
  readonly announced?: readonly string[];
  /**
   * The hashes of other members' uncertified posts that the view had shown but that are not in `announced`, for example
   * because they arrived while the author was typing. A view's `send` fills this in.
   */
  readonly meanwhile?: readonly string[];
  /**
   * Set instead of `announced` and `meanwhile` if uncertified posts changed after they were shown, or cannot be
   * listed because there are too many or only an invitation has previewed them. A view's `send` fills this in.
   */
  readonly otherPosts?: true;
  /** The `hash` of the post that this post replies to. */
  readonly replyTo?: string;
}

/**
 * A reference to a file attached to a post. Pass it to `Endpoint.download`.
 *
 * In the post, it is a data part with `conclave: "file"` and exactly these fields. The deployment serves the encrypted
 * file at `/files/DIGEST`. The file is encrypted with AES-256-GCM under `key`, with a nonce of 12 zero bytes and the
 * tag appended.
 */
export interface FilePart {
  /**
   * The file name chosen by the author, which can be any text. Pass it through `safeFileName` before you display
   * it or save the file.
   */
  readonly name: string;
  /** The media type, as claimed by the author. */
  readonly type: string;
  /** The file's size in bytes, at most {@link FILE_BYTES_MAX}. */
  readonly size: number;
  /** The SHA-256 hash of the unencrypted file, in hexadecimal. */
  readonly sha256: string;
  /** The SHA-256 hash of the encrypted file, in hexadecimal. The deployment stores the file under this name. */
  readonly digest: string;
  /** The secret that decrypts the file: 32 random bytes as unpadded base64url, used for this file only. */
  readonly key: string;
}

/** A post's content, split into its text, data, files and context. */
export interface ParsedContent {
  /** All parts except the context. */
  readonly body: Content;
  /** The text parts, joined with newlines. */
  readonly text: string;
  /** The values of the data parts in `body`, other than files. */
  readonly data: readonly JsonValue[];
  /** The files in `body`. */
  readonly files: readonly FilePart[];
  readonly context: PostContext | undefined;
}

const isHash = (value: unknown) => typeof value === "string" && /^pit_[\w-]{43}$/.test(value);

/**
 * Returns whether a value is a non-empty list of at most `LISTED_POSTS_MAX` post hashes. The length is checked first to
 * bound the cost, because the conversation list reads the context of every post that a stranger announces.
 */
const isHashList = (value: unknown) =>
  Array.isArray(value) && value.length > 0 && value.length <= LISTED_POSTS_MAX && value.every(isHash);

const CONTEXT: Schema = {
  at: isTime,
  after: (value) => value === null || isHash(value),
  announced: (value) => value === undefined || isHashList(value),
  meanwhile: (value) => value === undefined || isHashList(value),
  otherPosts: (value) => value === undefined || value === true,
  replyTo: (value) => value === undefined || isHash(value),
};
const FILE: Schema = {
  name: /* @__PURE__ */ patternValidator(/^\P{Cs}{1,255}$/u),
  type: isMediaType,
  size: (value) => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= FILE_BYTES_MAX,
  sha256: isSha256,
  digest: isSha256,
  key: is32Bytes,
};

/**
 * Returns the fields of a data part whose `conclave` field is `kind` and whose other fields match `schema`, or
 * `undefined` for any other part.
 */
function parseDataPart<Fields>(part: ContentPart | undefined, kind: string, schema: Schema): Fields | undefined {
  if (part?.type !== "data" || !isObject(part.value) || part.value["conclave"] !== kind) return undefined;
  const { conclave: _, ...fields } = part.value;
  return matchesSchema(fields, schema) ? (fields as Fields) : undefined;
}

/** Returns a post's context, or `undefined` if its last part is not a valid context. */
export function readContext(content: Content): PostContext | undefined {
  const context = parseDataPart<PostContext>(content.at(-1), "context", CONTEXT);
  const listed = [...(context?.announced ?? []), ...(context?.meanwhile ?? [])];
  return listed.length <= LISTED_POSTS_MAX && new Set(listed).size === listed.length ? context : undefined;
}

/** Returns all parts of `content` except the context. */
export const withoutContext = (content: Content): Content =>
  readContext(content) === undefined ? content : content.slice(0, -1);

/** Returns the file that a part refers to, or `undefined` if it is not a valid file part. */
export const parseFilePart = (part: ContentPart): FilePart | undefined => parseDataPart<FilePart>(part, "file", FILE);

/**
 * Returns the files attached to a post, in order, without downloading them.
 *
 * @example
 * ```ts
 * for (const file of readFiles(message.content)) console.log(safeFileName(file.name), file.size);
 * ```
 */
export function readFiles(content: Content): FilePart[] {
  return content.flatMap((part) => parseFilePart(part) ?? []);
}

/**
 * Splits a post's content into its text, data, files and context. A malformed file or context part stays in `body` as
 * ordinary data. Strings are returned exactly as they were signed, so use {@link contentText} or {@link markHidden} to
 * display them.
 *
 * @example
 * ```ts
 * const { context } = readContent(message.content);
 * console.log(contentText(message.content), context ? `dated ${new Date(context.at)} by its author` : "undated");
 * ```
 */
export function readContent(content: Content): ParsedContent {
  const context = readContext(content);
  const body = context === undefined ? content : content.slice(0, -1);
  const texts = body.flatMap((part) => (part.type === "text" ? [part.text] : []));
  return {
    body,
    text: texts.join("\n"),
    data: body.flatMap((part) => (part.type === "data" && parseFilePart(part) === undefined ? [part.value] : [])),
    files: readFiles(body),
    context,
  };
}
