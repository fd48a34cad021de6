/**
 * A post's content is a list of parts, and every reader must give them the same meaning. This file reads the data parts that Conclave's own
 * programs write. Start at `readContent`.
 *
 * A part counts only in its exact form and place. Otherwise a post could carry words that one reader shows and another leaves out.
 */
import type { Content, ContentPart, JsonValue } from "../types.js";
import { FILE_BYTES_MAX, type Form, hasForm, is32Bytes, isMediaType, isSha256, isTime, matching } from "./fields.js";
import { isObject } from "./json.js";

/** The most hashes that `announced` and `meanwhile` hold together. */
export const LISTED_POSTS_MAX = 64;

/**
 * The last part of a post, in which its author signs which posts had reached them. Nobody else vouches for it.
 *
 * A post has *reached* a person once any part of it has been on their screen, or it was marked as read. For a program,
 * every post up to the one that it answers counts.
 *
 * `announced` and `meanwhile` together hold at most 64 hashes, all different. A signed context omits an empty list.
 */
export interface PostContext {
  /** The date that the author gives the post, in milliseconds since the epoch. It can be false. */
  readonly at: number;
  /**
   * The `hash` of a **certified** post up to which every post had reached the author, or `null`. That is normally the
   * last such post of another member. It must be certified, because posts above an uncertified one can be replaced.
   *
   * Take it when the user starts typing. Otherwise a post that arrives just before the Enter key counts as reached.
   */
  readonly after: string | null;
  /**
   * The hashes of the other members' uncertified posts that had reached the author, in the order in which they were
   * shown. A view's `send` writes this.
   */
  readonly announced?: readonly string[];
  /**
   * The hashes of all other uncertified posts of other members that the view had shown, for example because they
   * arrived while the author was typing. A view's `send` writes this.
   */
  readonly meanwhile?: readonly string[];
  /**
   * Replaces both lists if uncertified posts changed after they were shown, or if there are too many to list. A view's
   * `send` writes this.
   */
  readonly otherPosts?: true;
  /** The `hash` of the post that this one answers. */
  readonly replyTo?: string;
}

/**
 * A file that a post names. Pass it to `Endpoint.download`.
 *
 * In the post, it is a data part with `conclave: "file"` and exactly these fields. The deployment serves the encrypted file at
 * `/files/DIGEST`. That is AES-256-GCM under `key`, with a nonce of 12 zero bytes and the tag appended.
 */
export interface FilePart {
  /** The author's word, which may be any text. Show it and save it as {@link safeFileName}. */
  readonly name: string;
  /** The media type, by the author's word. */
  readonly type: string;
  /** In bytes, at most {@link FILE_BYTES_MAX}. */
  readonly size: number;
  /** The SHA-256 of the file, in hexadecimal. */
  readonly sha256: string;
  /** The SHA-256 of the encrypted file, in hexadecimal. It is the file's name at the deployment. */
  readonly digest: string;
  /** The secret that decrypts the file: 32 random bytes as unpadded base64url, used for this file only. */
  readonly key: string;
}

/** The meaning of a post's content. */
export interface ContentReading {
  /** The parts other than the context. */
  readonly body: Content;
  /** The text parts, one line after the other. */
  readonly text: string;
  /** The values of the data parts in `body`, other than files. */
  readonly data: readonly JsonValue[];
  /** The files in `body`. */
  readonly files: readonly FilePart[];
  readonly context: PostContext | undefined;
}

const isHash = (value: unknown) => typeof value === "string" && /^pit_[\w-]{43}$/.test(value);

/** The length is tested first, because a list of conversations reads the context of every post that a stranger announces. */
const isHashList = (value: unknown) =>
  Array.isArray(value) && value.length > 0 && value.length <= LISTED_POSTS_MAX && value.every(isHash);

const CONTEXT: Form = {
  at: isTime,
  after: (value) => value === null || isHash(value),
  announced: (value) => value === undefined || isHashList(value),
  meanwhile: (value) => value === undefined || isHashList(value),
  otherPosts: (value) => value === undefined || value === true,
  replyTo: (value) => value === undefined || isHash(value),
};
const FILE: Form = {
  name: /* @__PURE__ */ matching(/^\P{Cs}{1,255}$/u),
  type: isMediaType,
  size: (value) => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= FILE_BYTES_MAX,
  sha256: isSha256,
  digest: isSha256,
  key: is32Bytes,
};

/** Returns the fields of a part of this kind; `undefined` if the part is anything else. */
function parse<Fields>(part: ContentPart | undefined, kind: string, form: Form): Fields | undefined {
  if (part?.type !== "data" || !isObject(part.value) || part.value["conclave"] !== kind) return undefined;
  const { conclave: _, ...fields } = part.value;
  return hasForm(fields, form) ? (fields as Fields) : undefined;
}

/** Returns the context in a post's last part, if that part is one. */
export function readContext(content: Content): PostContext | undefined {
  const context = parse<PostContext>(content.at(-1), "context", CONTEXT);
  const listed = [...(context?.announced ?? []), ...(context?.meanwhile ?? [])];
  return listed.length <= LISTED_POSTS_MAX && new Set(listed).size === listed.length ? context : undefined;
}

/** Returns the parts other than the context. */
export const withoutContext = (content: Content): Content =>
  readContext(content) === undefined ? content : content.slice(0, -1);

/** Returns the file that a part names, if it names one. */
export const readFile = (part: ContentPart): FilePart | undefined => parse<FilePart>(part, "file", FILE);

/**
 * Returns the files that a post names, in its order. Nothing is downloaded.
 *
 * @example
 * ```ts
 * for (const file of readFiles(message.content)) console.log(safeFileName(file.name), file.size);
 * ```
 */
export function readFiles(content: Content): FilePart[] {
  return content.flatMap((part) => readFile(part) ?? []);
}

/**
 * Reads the text, the data, the files and the context out of a post's content. A part that is not valid stays in
 * `body`. The strings are as they were signed: use {@link contentText} or {@link markHidden} to show them.
 *
 * @example
 * ```ts
 * const { context } = readContent(message.content);
 * console.log(contentText(message.content), context ? `dated ${new Date(context.at)} by its author` : "without a date");
 * ```
 */
export function readContent(content: Content): ContentReading {
  const context = readContext(content);
  const body = context === undefined ? content : content.slice(0, -1);
  const texts = body.flatMap((part) => (part.type === "text" ? [part.text] : []));
  return {
    body,
    text: texts.join("\n"),
    data: body.flatMap((part) => (part.type === "data" && readFile(part) === undefined ? [part.value] : [])),
    files: readFiles(body),
    context,
  };
}
