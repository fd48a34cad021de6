/** An invalid content should fail before its files are uploaded, or it is queued. This file checks one before an endpoint sees it. */
import { ConclaveError } from "../errors.js";
import type { Content } from "../types.js";
import { encodeContent } from "./encode.js";
import { isObject } from "./json.js";

const isPart = (part: unknown): boolean =>
  isObject(part) &&
  Object.keys(part).length === 2 &&
  (part["type"] === "text" ? typeof part["text"] === "string" : part["type"] === "data" && "value" in part);

/** Whether a value is a list of at least one part. */
const isContent = (value: unknown): value is Content => Array.isArray(value) && value.length > 0 && value.every(isPart);

/**
 * Returns a copy of what an app wants to send.
 *
 * @throws {@link client!ConclaveError ConclaveError} `content-invalid`
 */
export function parseContent(content: string | Content): Content {
  const parts = JSON.parse(encodeContent(typeof content === "string" ? [{ type: "text", text: content }] : content));
  if (isContent(parts)) return parts;
  throw new ConclaveError(
    "content-invalid",
    'a message has at least one part, and a part is `{ type: "text", text }` or `{ type: "data", value }`',
  );
}
