/** Checks what a person sends in a thread, and makes a plain post of it where the thread has no signed messages. Does no I/O. */
import { withContext } from "../content/context.js";
import { CONTENT_BYTES_MAX, encodeContent } from "../content/encode.js";
import { isContent } from "../content/message.js";
import { readContext } from "../content/read.js";
import { contentFor, type Destination, type Entry, type MessagePayload } from "../delivery/entry.js";
import { ConclaveError } from "../errors.js";
import type { AgentAddress, Content } from "../types.js";
import type { Row } from "./types.js";

/** A message that no device of `to` has yet. */
export interface Outgoing extends Pick<Entry, "key" | "refusal" | "order"> {
  readonly to: Destination;
  readonly content: Content;
}

/**
 * Returns a copy of what an app wants to send. An endpoint checks it too, but a message can wait for days before one sees it.
 *
 * @throws {@link ConclaveError} `content-invalid`
 */
export function parseContent(content: string | Content): Content {
  const parts = JSON.parse(encodeContent(typeof content === "string" ? [{ type: "text", text: content }] : content));
  if (isContent(parts)) return parts;
  throw new ConclaveError(
    "content-invalid",
    'a message has at least one part, and a part is `{ type: "text", text }` or `{ type: "data", value }`',
  );
}

/** A content without its context. A thread says itself what the author was shown. */
export function bodyOf(content: Content): Content {
  const body = readContext(content) === undefined ? content : content.slice(0, -1);
  if (body.length === 0) throw new ConclaveError("content-invalid", "the message has neither a part nor a file");
  return body;
}

/** What the author of a plain post did and saw. */
interface Draft {
  readonly body: Content;
  readonly at: number;
  /** The plain posts among the rows. */
  readonly shown: readonly Row[];
  readonly replyTo: Row | undefined;
}

/** @throws {@link ConclaveError} `content-invalid` if it is too large for a post. */
export function plainPost({ body, at, shown, replyTo }: Draft, own: AgentAddress): MessagePayload {
  const theirs = shown.filter(({ author, conversation }) => author !== own && conversation !== undefined);
  const after = Object.fromEntries(theirs.map(({ conversation, hash }) => [conversation, hash]));
  const content = withContext(body, { at, after: null, ...(replyTo?.hash && { replyTo: replyTo.hash }) });
  const payload = { kind: "message", content, after } as const;
  const longest = contentFor(payload, theirs[0]?.conversation ?? own);
  const bytes = new TextEncoder().encode(JSON.stringify(longest)).length;
  if (bytes <= CONTENT_BYTES_MAX) return payload;
  throw new ConclaveError("content-invalid", `the message has ${bytes} bytes, and may have ${CONTENT_BYTES_MAX}`);
}
