import { type SendErrorCode } from "../errors.js";
import type { Address, AgentAddress, Content } from "../types.js";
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
  readonly refusal?: {
    readonly code: SendErrorCode;
    readonly message: string;
  };
}
/** What the author of a message did and saw. */
export interface Draft extends Pick<Outgoing, "id" | "thread" | "at"> {
  readonly content: Content;
  readonly shown: readonly Row[];
  readonly replyTo: Row | undefined;
}
/**
 * Returns a copy of what an app wants to send. An endpoint checks it too, but a message can wait for days before one sees it.
 *
 * @throws {@link SendError} `content-invalid`
 */
export declare function parseContent(content: string | Content): Content;
/** @throws {@link SendError} `content-invalid` if it is empty, or too large for one of its posts. */
export declare function outgoingOf(
  { id, thread, at, content, shown, replyTo }: Draft,
  own: AgentAddress,
  hasCopies: boolean,
): Outgoing;
/** The post for one conversation of the thread. */
export declare function postFor({ id, body, at, after, replyTo }: Outgoing, to: Address): Content;
/** The post for another device of the own user. */
export declare function copyOf({ id, body, at, thread }: Outgoing): Content;
