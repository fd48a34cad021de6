/**
 * A reader accepts a post of an approval only in its exact form. This file writes the posts of approvals, which `readContent` reads. Each
 * has one of these data parts, and ends with a context. A request has its files between the two.
 *
 *     { "conclave": "approval", "statements": [{ "card": {}, "payload": { "kind": "request" }, "jws": "…" }] }
 *     { "conclave": "hello" }
 */
import { withContext } from "../content/context.js";
import type { FilePart, PostContext } from "../content/read.js";
import type { Statement } from "../content/statement.js";
import type { Content, ContentPart } from "../types.js";

/** A data part of the kind that `conclave` names. */
export const partOf = (conclave: string, fields: object): ContentPart => ({
  type: "data",
  value: { conclave, ...fields },
});

/** The content of a request with its files, of a decision, or of an outcome followed by its decisions. */
export function approvalContent(
  statements: readonly Statement[],
  files: readonly FilePart[],
  context: PostContext,
): Content {
  return withContext([partOf("approval", { statements }), ...files.map((file) => partOf("file", file))], context);
}

/** The post by which a device asks for its user's requests. */
export const helloContent = (at: number): Content => withContext([partOf("hello", {})], { at, after: null });
