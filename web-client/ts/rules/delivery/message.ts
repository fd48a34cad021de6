/** A chat message or a reply, from which the outbox makes one post for each device. Does no I/O. */
import { withContext } from "../content/context.js";
import type { Address, Content } from "../types.js";

/** It has everything that the posts are made from, so every tab makes the same ones, also after a restart. */
export interface OutboxMessage {
  /** The `id` in every post's context. By it, a thread shows the posts for all devices as one message. */
  readonly id: string;
  readonly body: Content;
  readonly at: number;
  /** The hashes that its context names in each conversation. A hash means nothing in another one. */
  readonly after?: Readonly<Partial<Record<Address, string>>>;
  readonly replyTo?: Readonly<Partial<Record<Address, string>>>;
  /** In a copy for the own user's other devices: whom the message was for. */
  readonly copyOf?: string;
}

/** The post for one conversation. */
export function postFor({ id, body, at, after, replyTo, copyOf }: OutboxMessage, to: Address): Content {
  const answered = replyTo?.[to];
  const optional = { ...(answered !== undefined && { replyTo: answered }), ...(copyOf !== undefined && { copyOf }) };
  return withContext(body, { at, after: after?.[to] ?? null, id, ...optional });
}

/** The copy of a message to `thread`, for the own user's other devices. */
export const copyOf = ({ id, body, at }: OutboxMessage, thread: string): OutboxMessage => ({
  id,
  body,
  at,
  copyOf: thread,
});
