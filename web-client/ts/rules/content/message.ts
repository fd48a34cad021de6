/**
 * The forms of a thread's signed message, and of the signals that its devices exchange (decision 0067). `rules/messages/` verifies a
 * message. `docs/thread-format.md` has the same facts for other implementations.
 */
import { isAgentName, isUser, looksLikeDevice } from "../addresses.js";
import type { Content, JsonValue } from "../types.js";
import { canonicalBytes, isJson } from "./canonical.js";
import { type Form, has, is32Bytes, isList, isTime, matching } from "./fields.js";
import { isObject } from "./schema.js";
import {
  COMMON,
  type Common,
  isParty,
  isSalt,
  type Party,
  type Statement,
  STATEMENT_DEPTH_MAX,
  statementForm,
} from "./statement.js";

/** What names a thread. Other members, or another subject, make another thread. */
export interface ThreadName {
  /** 2 to 8 users or programs, sorted. */
  readonly members: readonly Party[];
  /** 1 to 128 bytes. */
  readonly subject: string | null;
}

/** What the author of a message signs. Its hash names the message. */
export interface MessagePayload extends Common {
  readonly kind: "message";
  readonly thread: ThreadName;
  /** The hash of the body's parts. */
  readonly body: string;
  /** Up to 32 messages, which lead to all that the author had. */
  readonly parents: readonly string[];
  /** How many messages the author had. A parent's author may have withheld some of its ancestors, and only this number shows that. */
  readonly had: number;
  /** The hash of the message that this one answers. */
  readonly replyTo: string | null;
  /** Whether `parents` and `had` may not say what the author saw, for example because she also saw plain posts. */
  readonly mixed: boolean;
  /** 16 random bytes in base64url, so that the hash hides the text. */
  readonly salt: string;
}

/** Asks for up to 32 messages; with `null` for all, and with an empty list for a {@link Confirmation}. */
export interface Want {
  readonly kind: "want";
  /** The hash of the thread's {@link ThreadName}. */
  readonly thread: string;
  readonly hashes: readonly string[] | null;
}

/** Passes on messages of any author. Nothing in `messages` is checked yet. */
export interface History {
  readonly kind: "history";
  readonly thread: string;
  /** The content of each, the newest first. */
  readonly messages: readonly JsonValue[];
  /** Those of them that the sender got after their device's retirement. */
  readonly retired: readonly string[];
  /** In a whole history, this post covers the entries from `start` to before `end`. `since` is the sender's. `null` in a repair. */
  readonly transfer: Readonly<Record<"start" | "end" | "total" | "since", number>> | null;
}

/** What one device has of a thread. */
export interface Confirmation {
  readonly kind: "confirmation";
  readonly thread: string;
  /** Up to 32 messages that no other one names. */
  readonly heads: readonly string[];
  /** The hash of the sorted hashes of all its messages. */
  readonly digest: string;
  /** Whether its thread also shows plain posts. */
  readonly mixed: boolean;
  /** Up to 32 messages that arrived after their device's retirement. */
  readonly retired: readonly string[];
  /** From this time on, the device has had its own user's messages. It is 0 for a user's first device, and for a program. */
  readonly since: number;
  /** The device's clock, in milliseconds since the epoch. */
  readonly at: number;
}

/** A post between the devices of a thread. It has no row. */
export type ThreadSignal = Want | History | Confirmation;

export const MEMBERS_MAX = 8;
export const SUBJECT_BYTES_MAX = 128;
/** The most hashes in any list. */
export const HASHES_MAX = 32;
/** As canonical JSON. */
export const BODY_BYTES_MAX = 24_576;
/** The bytes of the messages in one `history`, and so of one whole message. The rest of a post is for the signal's other fields. */
export const MESSAGES_BYTES_MAX = 30_720;

const isHashes = (value: unknown): boolean =>
  isList(value, 0, HASHES_MAX, is32Bytes) && new Set(value).size === value.length;
const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0;
const isFlag = (value: unknown): boolean => typeof value === "boolean";
const isProgram = (agent: string): boolean => isAgentName(agent.slice("agent:".length)) && !looksLikeDevice(agent);
const isMember = (value: unknown): boolean => isParty(value) && (isUser(value) || isProgram(value));
const isSubject = (value: unknown): boolean =>
  matching(/^\P{Cs}+$/u)(value) && new TextEncoder().encode(value as string).length <= SUBJECT_BYTES_MAX;

const THREAD: Form = {
  members: (members) =>
    isList(members, 2, MEMBERS_MAX, isMember) && members.every((one, index) => one > (members[index - 1] ?? "")),
  // Two programs without a subject have their plain conversation.
  subject: (subject, { members }) =>
    subject === null ? (members as Party[]).length > 2 || (members as Party[]).some(isUser) : isSubject(subject),
};

/** Whether a value is exactly the name of a thread. */
export const isThreadName = (value: unknown): value is ThreadName => has(THREAD)(value);

const PAYLOAD: Form = {
  ...COMMON,
  kind: (kind) => kind === "message",
  thread: (thread, { by }) => isThreadName(thread) && thread.members.includes(by as Party),
  body: is32Bytes,
  parents: isHashes,
  had: isCount,
  replyTo: (hash) => hash === null || is32Bytes(hash),
  mixed: isFlag,
  salt: isSalt,
};

const isStatement = /* @__PURE__ */ has(/* @__PURE__ */ statementForm(/* @__PURE__ */ has(PAYLOAD)));

const isPart = (part: unknown): boolean =>
  isObject(part) &&
  Object.keys(part).length === 2 &&
  (part["type"] === "text" ? typeof part["text"] === "string" : part["type"] === "data" && "value" in part);

/** Whether a value is a list of at least one part. */
export const isContent = (value: unknown): value is Content => isList(value, 1, Infinity, isPart);

/** Returns the statement of a content that is exactly a message: a body, and then the statement's part. It never throws for parsed JSON. */
export function parseMessage(content: unknown): Statement<MessagePayload> | undefined {
  const last = isContent(content) && content.length > 1 ? content.at(-1) : undefined;
  const form = { conclave: (kind: unknown) => kind === "message", statement: isStatement };
  if (last?.type !== "data" || !has(form)(last.value) || !isJson(content, STATEMENT_DEPTH_MAX)) return undefined;
  const fits =
    canonicalBytes((content as Content).slice(0, -1)).length <= BODY_BYTES_MAX &&
    canonicalBytes(content).length < MESSAGES_BYTES_MAX;
  return fits ? (last.value as unknown as { statement: Statement<MessagePayload> }).statement : undefined;
}

const TRANSFER: Form = {
  start: isCount,
  end: (end, { start }) => isCount(end) && Number(end) >= Number(start),
  total: (total, { end }) => isCount(total) && Number(total) >= Number(end),
  since: isTime,
};

export const THREAD_SIGNALS: Record<ThreadSignal["kind"], Form> = {
  want: { thread: is32Bytes, hashes: (hashes) => hashes === null || isHashes(hashes) },
  history: {
    thread: is32Bytes,
    messages: (messages) => isList(messages, 0, HASHES_MAX, Array.isArray),
    retired: isHashes,
    transfer: (transfer) => transfer === null || has(TRANSFER)(transfer),
  },
  confirmation: {
    thread: is32Bytes,
    heads: isHashes,
    digest: is32Bytes,
    mixed: isFlag,
    retired: isHashes,
    since: isTime,
    at: isTime,
  },
};
