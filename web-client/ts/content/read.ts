/**
 * Reads the data parts that Conclave's own programs write (decision 0045). Start at `readContent`.
 *
 * A part counts only in its exact form and place. Otherwise a post could carry words that one reader shows and another leaves out.
 */
import { type AnswerSchema, compile, isObject } from "../api/ask/schema.js";
import type { Content, ContentPart, JsonValue } from "../types.js";

/** What an author says about its own post. Nobody else vouches for it. */
export interface PostContext {
  /** When the post was written, in milliseconds since the epoch. */
  readonly at: number;
  /** The `hash` of the last post of another member that the author was shown, certified or not; `null` if there was none. */
  readonly after: string | null;
  /** The `hash` of the post that this one answers. */
  readonly replyTo?: string;
}

/** What a question asks for. Its words are the post's text. */
export interface QuestionForm {
  /** The form that the answer must have. */
  readonly answers: AnswerSchema;
  /** When the asking agent stops waiting: milliseconds since the epoch, by its clock. */
  readonly deadline: number;
  /** Lets the asker find its own question in the history. It means nothing to anybody else. */
  readonly id?: string;
}

/** An answer or a refusal. `question` is the `hash` of the post with the question. */
export type PostResponse =
  | { readonly kind: "answer"; readonly question: string; readonly value: JsonValue }
  | { readonly kind: "refusal"; readonly question: string; readonly reason: string };

/** The largest file, in bytes: 25 MiB. */
export const FILE_BYTES_MAX = 26_214_400;

/** A file that a post names. Pass it to `Endpoint.download`. */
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
  /** The secret that decrypts the file. */
  readonly key: string;
}

/** The meaning of a post's content. */
export interface ContentReading {
  /** The parts other than the context, the question's form and the response. */
  readonly body: Content;
  /** The text parts, one line after the other. */
  readonly text: string;
  /** The values of the data parts in `body`, other than files. */
  readonly data: readonly JsonValue[];
  /** The files in `body`. */
  readonly files: readonly FilePart[];
  readonly context: PostContext | undefined;
  /** Set if the post has one text, a question's form, and nothing else but a context. */
  readonly question: QuestionForm | undefined;
  /** Set if the post has an answer or a refusal, and nothing else but a context. */
  readonly response: PostResponse | undefined;
}

/** The end of the year 9999. */
const TIME_MS_MAX = 253_402_300_799_999;

/** Whether a field's value is valid. An absent field has the value `undefined`. */
type Field = (value: unknown) => boolean;

const isHash: Field = (value) => typeof value === "string" && /^pit_[\w-]{43}$/.test(value);
const isTime: Field = (value) => typeof value === "number" && value >= 0 && value <= TIME_MS_MAX;

const matching =
  (pattern: RegExp): Field =>
  (value) =>
    typeof value === "string" && pattern.test(value);
const isSha256 = /* @__PURE__ */ matching(/^[0-9a-f]{64}$/);

/** Whether a value is a media type in lower case, without parameters (RFC 6838, section 4.2). */
export const isMediaType = /* @__PURE__ */ matching(
  /^[a-z0-9][a-z0-9!#$&^_.+-]{0,126}\/[a-z0-9][a-z0-9!#$&^_.+-]{0,126}$/,
);

function isSchema(value: unknown): boolean {
  try {
    compile(value);
    return isObject(value);
  } catch {
    return false;
  }
}

/** Every kind of part, by its `conclave` field, with all its other fields. */
const PARTS = {
  context: {
    at: isTime,
    after: (value) => value === null || isHash(value),
    replyTo: (value) => value === undefined || isHash(value),
  },
  question: {
    answers: isSchema,
    deadline: isTime,
    id: (value) => value === undefined || (typeof value === "string" && /^[\w-]{1,64}$/.test(value)),
  },
  answer: { question: isHash, value: (value) => value !== undefined },
  refusal: { question: isHash, reason: (value) => typeof value === "string" },
  file: {
    name: matching(/^\P{Cs}{1,255}$/u),
    type: isMediaType,
    size: (value) => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= FILE_BYTES_MAX,
    sha256: isSha256,
    digest: isSha256,
    // 32 bytes, in the one way to write them.
    key: matching(/^[\w-]{42}[AEIMQUYcgkosw048]$/),
  },
} satisfies Record<string, Record<string, Field>>;

/** Returns the fields of a part of this kind; `undefined` if the part is anything else. */
function parse<Fields>(part: ContentPart | undefined, kind: keyof typeof PARTS): Fields | undefined {
  if (part?.type !== "data" || !isObject(part.value)) return undefined;
  const { conclave, ...fields } = part.value;
  const isExact =
    conclave === kind &&
    Object.keys(fields).every((name) => Object.hasOwn(PARTS[kind], name)) &&
    Object.entries<Field>(PARTS[kind]).every(([name, isValid]) => isValid(fields[name]));
  return isExact ? (fields as Fields) : undefined;
}

function parseResponse(part: ContentPart | undefined): PostResponse | undefined {
  const answer = parse<{ question: string; value: JsonValue }>(part, "answer");
  if (answer !== undefined) return { kind: "answer", ...answer };
  const refusal = parse<{ question: string; reason: string }>(part, "refusal");
  return refusal && { kind: "refusal", ...refusal };
}

/** Returns the context in a post's last part, if that part is one. */
export function readContext(content: Content): PostContext | undefined {
  return parse<PostContext>(content.at(-1), "context");
}

/** Returns the file that a part names, if it names one. */
export const readFile = (part: ContentPart): FilePart | undefined => parse<FilePart>(part, "file");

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
 * Reads the text, the data, the files, the context, and the question or response out of a post's content. A part that is not valid stays in
 * `body`. The strings are as they were signed: use {@link contentText} or {@link markHidden} to show them.
 *
 * @example
 * ```ts
 * const { text, context } = readContent(message.content);
 * console.log(markHidden(text), context ? new Date(context.at) : "without a time");
 * ```
 */
export function readContent(content: Content): ContentReading {
  const context = readContext(content);
  const rest = context === undefined ? content : content.slice(0, -1);
  const question = rest.length === 2 && rest[0]?.type === "text" ? parse<QuestionForm>(rest[1], "question") : undefined;
  const response = rest.length === 1 ? parseResponse(rest[0]) : undefined;
  const body = (question ?? response) === undefined ? rest : rest.slice(0, -1);
  return {
    body,
    text: body.flatMap((part) => (part.type === "text" ? [part.text] : [])).join("\n"),
    data: body.flatMap((part) => (part.type === "data" && readFile(part) === undefined ? [part.value] : [])),
    files: readFiles(body),
    context,
    question,
    response,
  };
}
