/** Turns what a person sends in a thread into a message for the outbox. Does no I/O. */
import { CONTENT_BYTES_MAX, encodeContent } from "../content/encode.js";
import { readContent } from "../content/read.js";
import type { Entry } from "../delivery/entry.js";
import { copyOf, type OutboxMessage, postFor } from "../delivery/message.js";
import { ConclaveError } from "../errors.js";
import type { Address, AgentAddress, Content, ContentPart } from "../types.js";
import type { Row, ThreadAddress } from "./types.js";

/** A message that no device has yet. */
export interface Outgoing extends OutboxMessage {
  readonly thread: ThreadAddress;
  readonly refusal?: Entry["refusal"];
}

/** What the author of a message did and saw. */
export interface Draft extends Pick<Outgoing, "id" | "thread" | "at"> {
  readonly content: Content;
  readonly shown: readonly Row[];
  readonly replyTo: Row | undefined;
}

/** For each conversation, the hash of its last row. */
const lastHashes = (rows: readonly Row[]): NonNullable<Outgoing["after"]> =>
  Object.fromEntries(rows.flatMap(({ conversation, hash }) => (conversation ? [[conversation, hash]] : [])));

function isPart(part: ContentPart): boolean {
  const isText = part.type === "text" && typeof part.text === "string";
  return (isText || (part.type === "data" && "value" in part)) && Object.keys(part).length === 2;
}

/**
 * Returns a copy of what an app wants to send. An endpoint checks it too, but a message can wait for days before one sees it.
 *
 * @throws {@link ConclaveError} `content-invalid`
 */
export function parseContent(content: string | Content): Content {
  const parts = JSON.parse(encodeContent(typeof content === "string" ? [{ type: "text", text: content }] : content));
  if ((parts as Content).every(isPart)) return parts as Content;
  throw new ConclaveError("content-invalid", 'a part is `{ type: "text", text }` or `{ type: "data", value }`');
}

/** @throws {@link ConclaveError} `content-invalid` if it is empty, or too large for one of its posts. */
export function outgoingOf(
  { id, thread, at, content, shown, replyTo }: Draft,
  own: AgentAddress,
  hasCopies: boolean,
): Outgoing {
  const body = readContent(content).context === undefined ? content : content.slice(0, -1);
  const outgoing = {
    id,
    thread,
    at,
    body,
    after: lastHashes(shown.filter(({ author }) => author !== own)),
    replyTo: lastHashes(replyTo ? [replyTo] : []),
  };
  const named = [own, ...Object.keys(outgoing.after), ...Object.keys(outgoing.replyTo)] as Address[];
  const posts = [
    ...named.map((to) => postFor(outgoing, to)),
    ...(hasCopies ? [postFor(copyOf(outgoing, thread), own)] : []),
  ];
  const bytes = Math.max(...posts.map((post) => new TextEncoder().encode(JSON.stringify(post)).length));
  if (body.length === 0) throw new ConclaveError("content-invalid", "the message has neither a part nor a file");
  if (bytes > CONTENT_BYTES_MAX)
    throw new ConclaveError("content-invalid", `the message has ${bytes} bytes, and may have ${CONTENT_BYTES_MAX}`);
  return outgoing;
}
