/**
 * A post's content is a list of parts, and every reader must give them the same meaning. This file reads the data parts that Conclave's own
 * programs write. Start at `readContent`.
 *
 * A part counts only in its exact form and place. Otherwise a post could carry words that one reader shows and another leaves out.
 */
import type { Content, ContentPart, JsonValue } from "../types.js";
import { type Field, FILE_FACTS, type Form, is32Bytes, isSha256, isTime, matching, wrongField } from "./fields.js";
import { isEqual, isObject } from "./json.js";
import { hasOldPart, withoutOldParts } from "./release_0_4.js";
import { type DecisionPayload, type NamedFile, parseStatement, type Statement } from "./statement.js";

/** What an author says about its own post. Nobody else vouches for it. */
export interface PostContext {
  /** The date that the author gives the post, in milliseconds since the epoch. It can be false. */
  readonly at: number;
  /**
   * The `hash` of the last post of another member that the author was shown, certified or not; `null` if there was none.
   *
   * Take it when the person begins to type. Otherwise a post that arrives just before the Enter key counts as shown.
   */
  readonly after: string | null;
  /** The `hash` of the post that this one answers. */
  readonly replyTo?: string;
}

/**
 * A post between programs.
 *
 * - `hello`: a new device asks for its user's requests for approval.
 * - `obsolete`: a signal or a copy in a form of release 0.4.0 or earlier. It has no meaning now.
 */
export type PostSignal = { readonly kind: "hello" | "obsolete" };

/** A request for approval, a decision or an outcome. **Its signatures are not verified:** only show it as its author's word. */
export interface PostApproval {
  readonly statement: Statement;
  /** The decisions that an outcome names. */
  readonly decisions: readonly Statement<DecisionPayload>[];
}

/**
 * A file that a post names. Pass it to `Endpoint.download`.
 *
 * In the post, it is a data part with `conclave: "file"` and exactly these fields. The deployment serves the encrypted file at
 * `/files/DIGEST`. That is AES-256-GCM under `key`, with a nonce of 12 zero bytes and the tag appended.
 */
export interface FilePart {
  /** The author's word, which may be any text. Show it with {@link markHidden}, and save under {@link safeFileName}. */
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
  /** The parts other than the context, the signal, the approval and the obsolete parts of 0.4.0. */
  readonly body: Content;
  /** The text parts, one line after the other; or the text of a request for approval. */
  readonly text: string;
  /** The values of the data parts in `body`, other than files. */
  readonly data: readonly JsonValue[];
  /** The files in `body`. */
  readonly files: readonly FilePart[];
  readonly context: PostContext | undefined;
  /** Set if the post has a signal, and nothing else but a context. */
  readonly signal: PostSignal | undefined;
  /** Set if the post has a step of an approval, a request's files, and nothing else but a context. */
  readonly approval: PostApproval | undefined;
}

const isHash = (value: unknown) => typeof value === "string" && /^pit_[\w-]{43}$/.test(value);
const isId: Field = (value) => value === undefined || matching(/^[\w-]{1,64}$/)(value);

const CONTEXT: Form = {
  at: isTime,
  after: (value) => value === null || isHash(value),
  replyTo: (value) => value === undefined || isHash(value),
  // Releases before 0.4.0 wrote it. It means nothing now.
  id: isId,
};
const APPROVAL: Form = { statements: (value) => Array.isArray(value) };
const FILE: Form = {
  ...FILE_FACTS,
  digest: isSha256,
  key: is32Bytes,
};

/** Returns the fields of a part of this kind; `undefined` if the part is anything else. */
function parse<Fields>(part: ContentPart | undefined, kind: string, form: Form): Fields | undefined {
  if (part?.type !== "data" || !isObject(part.value)) return undefined;
  const { conclave, ...fields } = part.value;
  return conclave === kind && wrongField(fields, form) === undefined ? (fields as Fields) : undefined;
}

function parseSignal(parts: Content): PostSignal | undefined {
  if (parts.length === 1 && parse(parts[0], "hello", {}) !== undefined) return { kind: "hello" };
  return hasOldPart(parts) && withoutOldParts(parts).length === 0 ? { kind: "obsolete" } : undefined;
}

/** A request is followed by exactly the files that it names, because only their parts say where they are. */
function parseApproval([first, ...files]: Content): PostApproval | undefined {
  const [head, ...tail] = parse<{ statements: unknown[] }>(first, "approval", APPROVAL)?.statements ?? [];
  const statement = head === undefined ? undefined : parseStatement(head);
  if (statement === undefined) return undefined;
  const { payload } = statement;
  const facts = readFiles(files).map(namedFile);
  const decisions = tail.flatMap((one) => parseStatement(one, "decision") ?? []);
  const isExact =
    facts.length === files.length &&
    isEqual(facts, payload.kind === "request" ? payload.files : []) &&
    decisions.length === tail.length &&
    decisions.length === (payload.kind === "outcome" ? payload.decisions.length : 0);
  return isExact ? { statement, decisions } : undefined;
}

/** Returns the context in a post's last part, if that part is one. */
export function readContext(content: Content): PostContext | undefined {
  return parse<PostContext>(content.at(-1), "context", CONTEXT);
}

/** What a request signs of a file: all but its place and its key. */
export const namedFile = ({ name, type, size, sha256 }: FilePart): NamedFile => ({ name, type, size, sha256 });

/** Returns the file that a part names, if it names one. */
export const readFile = (part: ContentPart): FilePart | undefined => parse<FilePart>(part, "file", FILE);

/**
 * Returns the files that a post names, in its order. Nothing is downloaded.
 *
 * @example
 * ```ts
 * for (const file of readFiles(message.content)) console.log(markHidden(file.name), file.size);
 * ```
 */
export function readFiles(content: Content): FilePart[] {
  return content.flatMap((part) => readFile(part) ?? []);
}

/**
 * Reads the text, the data, the files, the context, and the signal or approval out of a post's content. A part that is not valid stays in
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
  const rest = context === undefined ? content : content.slice(0, -1);
  const signal = parseSignal(rest);
  const approval = parseApproval(rest);
  const body = signal ? [] : approval ? rest.slice(1) : withoutOldParts(rest);
  const said = approval?.statement.payload;
  const texts = body.flatMap((part) => (part.type === "text" ? [part.text] : []));
  return {
    body,
    text: said?.kind === "request" ? said.text : texts.join("\n"),
    data: body.flatMap((part) => (part.type === "data" && readFile(part) === undefined ? [part.value] : [])),
    files: readFiles(body),
    context,
    signal,
    approval,
  };
}
