/**
 * A reader accepts a post of an approval only in its exact form. This file writes the posts of approvals, which `readContent` reads. Each
 * has one of these data parts, and ends with a *context*: its time, and the post that it follows. A request has its files between the two.
 *
 *     { "conclave": "approval", "statements": [{ "card": {}, "payload": { "kind": "request" }, "jws": "…" }] }
 *     { "conclave": "hello" }
 */
import { type Content, type ContentPart, type FilePart, type PostContext, withContext } from "@conclave/client";
import type { Statement } from "@conclave/client/extension";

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
