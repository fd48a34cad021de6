/**
 * A post's content is a list of parts, and every reader must give them the same meaning. This file reads the data parts that Conclave's own
 * programs write. Start at `readContent`.
 *
 * A part counts only in its exact form and place. Otherwise a post could carry words that one reader shows and another leaves out.
 */
import type { AgentAddress, Content, ContentPart, JsonValue } from "../types.js";
import { FILE_BYTES_MAX, type Form, hasForm, is32Bytes, isMediaType, isSha256, isTime, matching } from "./fields.js";
import { isObject } from "./json.js";

/** The others' posts that an author was shown below the one that she names as `after`. */
export interface AnnouncedPosts {
  /** How many posts of each member: at least one. */
  readonly posts: Readonly<Record<AgentAddress, number>>;
  /** The SHA-256 of their hashes, in hexadecimal. */
  readonly digest: string;
}

/** What an author says about its own post. Nobody else vouches for it. */
export interface PostContext {
  /** The date that the author gives the post, in milliseconds since the epoch. It can be false. */
  readonly at: number;
  /**
   * The `hash` of the last **certified** post of another member that the author was shown; `null` if there was none. The posts before an
   * uncertified one can still be replaced, so its hash would not protect her.
   *
   * Take it when the person begins to type. Otherwise a post that arrives just before the Enter key counts as shown.
   */
  readonly after: string | null;
  /** Present if she was also shown uncertified posts. The `send` of a view writes it. */
  readonly announced?: AnnouncedPosts;
  /** The `hash` of an uncertified post of another member that came while she wrote, or whose row had gone. The `send` of a view writes it. */
  readonly meanwhile?: string;
  /** She was shown other posts than the fields above stand for: some had changed, or were never shown. The `send` of a view writes it. */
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

const isAuthorsCount = ([author, count]: [string, unknown]): boolean =>
  /^agent:[a-z0-9-]{3,32}$/.test(author) && Number.isSafeInteger(count) && Number(count) > 0;

/** No conversation has more members. A list reads the context of every announced post, so a stranger must not make that slow. */
const AUTHORS_MAX = 32;

function isAuthorsCounts(value: unknown): boolean {
  if (!isObject(value)) return false;
  const { length } = Object.keys(value);
  return length > 0 && length <= AUTHORS_MAX && Object.entries(value).every(isAuthorsCount);
}

const ANNOUNCED: Form = {
  posts: isAuthorsCounts,
  digest: isSha256,
};
const CONTEXT: Form = {
  at: isTime,
  after: (value) => value === null || isHash(value),
  announced: (value) => value === undefined || (isObject(value) && hasForm(value, ANNOUNCED)),
  meanwhile: (value) => value === undefined || isHash(value),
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
  return parse<PostContext>(content.at(-1), "context", CONTEXT);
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
