/** Writes and verifies a thread's signed messages. `content/message.ts` has their form. Does no I/O. */
import { type Checked, hashOf, type StatementProblem, type Trust, verifyStatement } from "../approvals/check.js";
import { partOf } from "../approvals/format.js";
import { encodeContent } from "../content/encode.js";
import { type MessagePayload, parseMessage, type ThreadSignal } from "../content/message.js";
import type { Statement } from "../content/statement.js";
import type { Content } from "../types.js";

/** A message whose form and body are right. Its signatures may be false. */
export interface ClaimedMessage {
  /** The hash of the statement's payload. */
  readonly hash: string;
  readonly content: Content;
  readonly statement: Statement<MessagePayload>;
}

/** A message that its `by` has signed. */
export type VerifiedMessage = ClaimedMessage & Checked<MessagePayload>;

/** `form`: it is no message. `body`: the statement names another body. */
export type MessageProblem = "form" | "body" | StatementProblem;

/** A modified client can sign what `send` refuses. Nobody could pass such a message on. */
function isSendable(content: Content): boolean {
  try {
    return encodeContent(content) !== "";
  } catch {
    // Expected: `content-invalid`.
    return false;
  }
}

/** Checks everything that needs no key. */
export async function claimedMessage(value: unknown): Promise<ClaimedMessage | "form" | "body"> {
  const [statement, content] = [parseMessage(value), value as Content];
  if (statement === undefined || !isSendable(content)) return "form";
  const [hash, body] = await Promise.all([hashOf(statement.payload), hashOf(content.slice(0, -1))]);
  return body === statement.payload.body ? { hash, content, statement } : "body";
}

/** Verifies the content of a message. It never throws for parsed JSON. */
export async function verifyMessage(value: unknown, trust: Trust): Promise<VerifiedMessage | MessageProblem> {
  const claimed = await claimedMessage(value);
  if (typeof claimed === "string") return claimed;
  const checked = await verifyStatement(claimed.statement, trust);
  return typeof checked === "string" ? checked : { ...claimed, ...checked };
}

/** The statement of a content that has passed {@link claimedMessage}. */
export const payloadIn = (content: Content): MessagePayload =>
  (content.at(-1) as unknown as { value: { statement: Statement<MessagePayload> } }).value.statement.payload;

/** What decides a message's place in `inOrder`. */
export const placeOf = ({ hash, content }: Pick<ClaimedMessage, "hash" | "content">) => ({
  hash,
  ...payloadIn(content),
});

export const messageContent = (body: Content, statement: Statement<MessagePayload>): Content => [
  ...body,
  partOf("message", { statement }),
];

export const signalContent = ({ kind, ...fields }: ThreadSignal): Content => [partOf(kind, fields)];

/** The `digest` of a confirmation. */
export const digestOf = (hashes: Iterable<string>): Promise<string> => hashOf([...hashes].sort());

/** The key of a message in the outbox, and for `sendOnce` in each conversation. */
export const messageKey = (hash: string): string => `threads/${hash}`;
