/**
 * Reads the data parts that Conclave's own programs write (decision 0045). Start at `readContent`.
 *
 * A part counts only in its exact form and place. Otherwise a post could carry words that one reader shows and another leaves out.
 */
import { compile, isObject } from "../api/ask/schema.js";
/** The largest file, in bytes: 25 MiB. */
export const FILE_BYTES_MAX = 26_214_400;
/** The end of the year 9999. */
const TIME_MS_MAX = 253_402_300_799_999;
const isHash = (value) => typeof value === "string" && /^pit_[\w-]{43}$/.test(value);
/** Whether a value is a time that a post can name, in milliseconds since the epoch. */
export const isTime = (value) => typeof value === "number" && value >= 0 && value <= TIME_MS_MAX;
const matching = (pattern) => (value) => typeof value === "string" && pattern.test(value);
const isId = (value) => value === undefined || matching(/^[\w-]{1,64}$/)(value);
const isThread = /* @__PURE__ */ matching(/^(?:(?:agent|group):[a-z0-9,-]{1,1100}|user:\P{Cs}{1,256})$/u);
const isSha256 = /* @__PURE__ */ matching(/^[0-9a-f]{64}$/);
/** Whether a value is a media type in lower case, without parameters (RFC 6838, section 4.2). */
export const isMediaType = /* @__PURE__ */ matching(
  /^[a-z0-9][a-z0-9!#$&^_.+-]{0,126}\/[a-z0-9][a-z0-9!#$&^_.+-]{0,126}$/,
);
function isSchema(value) {
  try {
    compile(value);
    return isObject(value);
  } catch {
    return false;
  }
}
/** Whether a value can be the key of a question. */
export const isKey = /* @__PURE__ */ matching(/^[^\p{Cc}\p{Cs}]{1,128}$/u);
const CONTEXT = {
  at: isTime,
  after: (value) => value === null || isHash(value),
  replyTo: (value) => value === undefined || isHash(value),
  id: isId,
  copyOf: (value) => value === undefined || isThread(value),
};
const QUESTION = {
  answers: isSchema,
  deadline: isTime,
  id: isId,
  key: (value) => value === undefined || isKey(value),
  input: () => true,
};
const RESPONSES = {
  answer: { question: isHash, value: (value) => value !== undefined },
  refusal: { question: isHash, reason: (value) => typeof value === "string" },
};
const NOTES = {
  hello: {},
  received: { question: isHash },
  outcome: {
    question: isHash,
    outcome: (value) => value === "approved" || value === "rejected" || value === "expired",
    decision: (value, { outcome }) => (outcome === "expired" ? value === null : isHash(value)),
  },
};
const FILE = {
  name: /* @__PURE__ */ matching(/^\P{Cs}{1,255}$/u),
  type: isMediaType,
  size: (value) => Number.isInteger(value) && Number(value) >= 0 && Number(value) <= FILE_BYTES_MAX,
  sha256: isSha256,
  digest: isSha256,
  // 32 bytes, in the one way to write them.
  key: /* @__PURE__ */ matching(/^[\w-]{42}[AEIMQUYcgkosw048]$/),
};
/** Returns the fields of a part of this kind; `undefined` if the part is anything else. */
function parse(part, kind, form) {
  if (part?.type !== "data" || !isObject(part.value)) return undefined;
  const { conclave, ...fields } = part.value;
  const isExact =
    conclave === kind &&
    Object.keys(fields).every((name) => Object.hasOwn(form, name)) &&
    Object.entries(form).every(([name, isValid]) => isValid(fields[name], fields));
  return isExact ? fields : undefined;
}
/** Returns the kind and the fields of the only part, if it has one of these forms. */
function parseOnly(parts, forms) {
  for (const [kind, form] of parts.length === 1 ? Object.entries(forms) : []) {
    const fields = parse(parts[0], kind, form);
    if (fields !== undefined) return { kind, ...fields };
  }
  return undefined;
}
function parseQuestion([first, ...others]) {
  const last = others.pop();
  return first?.type === "text" && others.every(readFile) ? parse(last, "question", QUESTION) : undefined;
}
/** Returns the context in a post's last part, if that part is one. */
export function readContext(content) {
  return parse(content.at(-1), "context", CONTEXT);
}
/** Returns the file that a part names, if it names one. */
export const readFile = (part) => parse(part, "file", FILE);
/**
 * Returns the files that a post names, in its order. Nothing is downloaded.
 *
 * @example
 * ```ts
 * for (const file of readFiles(message.content)) console.log(markHidden(file.name), file.size);
 * ```
 */
export function readFiles(content) {
  return content.flatMap((part) => readFile(part) ?? []);
}
/**
 * Reads the text, the data, the files, the context, and the question, response or note out of a post's content. A part that is not valid stays in
 * `body`. The strings are as they were signed: use {@link contentText} or {@link markHidden} to show them.
 *
 * @example
 * ```ts
 * const { text, context } = readContent(message.content);
 * console.log(markHidden(text), context ? new Date(context.at) : "without a time");
 * ```
 */
export function readContent(content) {
  const context = readContext(content);
  const rest = context === undefined ? content : content.slice(0, -1);
  // A copy is only shown. It asks and answers nothing.
  const meant = context?.copyOf === undefined ? rest : [];
  const question = parseQuestion(meant);
  const response = parseOnly(meant, RESPONSES);
  const note = parseOnly(meant, NOTES);
  const body = (question ?? response ?? note) === undefined ? rest : rest.slice(0, -1);
  return {
    body,
    text: body.flatMap((part) => (part.type === "text" ? [part.text] : [])).join("\n"),
    data: body.flatMap((part) => (part.type === "data" && readFile(part) === undefined ? [part.value] : [])),
    files: readFiles(body),
    context,
    question,
    response,
    note,
  };
}
