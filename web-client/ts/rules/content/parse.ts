/**
 * Validates content before it reaches an endpoint, so that invalid content fails before its files are uploaded or the
 * post is queued.
 */
import { ConclaveError } from "../errors.js";
import type { Content } from "../types.js";
import { encodeContent } from "./encode.js";
import { isObject } from "./json.js";

const isPart = (part: unknown): boolean =>
  isObject(part) &&
  Object.keys(part).length === 2 &&
  (part["type"] === "text" ? typeof part["text"] === "string" : part["type"] === "data" && "value" in part);

/** Returns whether a value is a non-empty array of content parts. */
const isContent = (value: unknown): value is Content => Array.isArray(value) && value.length > 0 && value.every(isPart);

/**
 * Validates the content that an app wants to send, and returns a deep copy of it. A string becomes a single text part.
 *
 * @throws {@link client!ConclaveError ConclaveError} `content-invalid`
 */
export function parseContent(content: string | Content): Content {
  const parts = JSON.parse(encodeContent(typeof content === "string" ? [{ type: "text", text: content }] : content));
  if (isContent(parts)) return parts;
  throw new ConclaveError(
    "content-invalid",
    'a message must have at least one part, and each part must be `{ type: "text", text }` or `{ type: "data", value }`',
  );
}
