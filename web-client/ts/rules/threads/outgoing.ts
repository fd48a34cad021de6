/** A message from its `send` until every conversation has its post, and the posts that it becomes. Does no I/O. */
import { CONTENT_BYTES_MAX, encodeContent } from "../content/encode.js";
import { withContext } from "../content/context.js";
import { readContent } from "../content/read.js";
import { ConclaveError, type ErrorCode } from "../errors.js";
import type { Address, AgentAddress, Content, ContentPart } from "../types.js";
import type { Row, ThreadAddress } from "./types.js";

/** It has everything that the posts are made from, so every tab makes the same ones, also after a restart. */
export interface Outgoing {
  /** The `id` in every post's context, and the key of `sendOnce`. */
  readonly id: string;
  readonly thread: ThreadAddress;
  readonly body: Content;
  readonly at: number;
  /** The hashes that its context names in each conversation. A hash means nothing in another one. */
  readonly after: Readonly<Partial<Record<Address, string>>>;
  readonly replyTo: Readonly<Partial<Record<Address, string>>>;
  /** The devices that it is for, once it has begun to leave. A device that comes later must not get an old message. */
  readonly devices?: readonly AgentAddress[] | undefined;
  readonly refusal?: { readonly code: ErrorCode; readonly message: string };
}

/** What the author of a message did and saw. */
export interface Draft extends Pick<Outgoing, "id" | "thread" | "at"> {
  readonly content: Content;
  readonly shown: readonly Row[];
  readonly replyTo: Row | undefined;
}

/** For each conversation, the hash of its last row. */
const lastHashes = (rows: readonly Row[]): Outgoing["after"] =>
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
  const posts = [...named.map((to) => postFor(outgoing, to)), ...(hasCopies ? [copyOf(outgoing)] : [])];
  const bytes = Math.max(...posts.map((post) => new TextEncoder().encode(JSON.stringify(post)).length));
  if (body.length === 0) throw new ConclaveError("content-invalid", "the message has neither a part nor a file");
  if (bytes > CONTENT_BYTES_MAX)
    throw new ConclaveError("content-invalid", `the message has ${bytes} bytes, and may have ${CONTENT_BYTES_MAX}`);
  return outgoing;
}

/** The post for one conversation of the thread. */
export function postFor({ id, body, at, after, replyTo }: Outgoing, to: Address): Content {
  const answered = replyTo[to];
  return withContext(body, { at, after: after[to] ?? null, id, ...(answered !== undefined && { replyTo: answered }) });
}

/** The post for another device of the own user. */
export function copyOf({ id, body, at, thread }: Outgoing): Content {
  return withContext(body, { at, after: null, id, copyOf: thread });
}
