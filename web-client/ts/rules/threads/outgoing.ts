/** Checks what is sent in a thread. Does no I/O. */
import { readContext } from "../content/read.js";
import { ConclaveError } from "../errors.js";
import type { Content } from "../types.js";

/** A content without its context. A thread says itself what the author was shown. */
export function bodyOf(content: Content): Content {
  const body = readContext(content) === undefined ? content : content.slice(0, -1);
  if (body.length === 0) throw new ConclaveError("content-invalid", "the message has neither a part nor a file");
  return body;
}
