/**
 * Hands each message to a handler until it succeeds, and only then acknowledges it (the conversation chapter, "Pending runtime
 * delivery").
 *
 * Each conversation keeps its order, and conversations take turns in a few slots, known senders first. A message that waits for
 * its next attempt holds up only its own conversation.
 */
import { setTimeout as sleep } from "node:timers/promises";
import {
  type AgentAddress,
  type Content,
  type Delivery,
  type Endpoint,
  readQuestion,
  withContext,
} from "@conclave/client";
import { isApprovalMessage } from "@conclave/client/app";
import { report } from "../errors.js";
import { exactJson, Input } from "../exact.js";
import { dropIfRetired, findReply, replyOnce } from "../operations.js";
import type { Shown } from "../shown.js";
import { messageView, toContent } from "../views.js";
import type { Handler } from "./handlers.js";
import { Turns } from "./turns.js";

const FIRST_RETRY_MS = 1_000;
const LONGEST_RETRY_MS = 300_000;

/** A reply that fails with one of these codes would fail again. */
const FINAL_FOR_REPLY = ["content-invalid", "blocked", "not-accepted"];

const NO_ANSWER = "this agent has no answer in the required form";

export interface ServeOptions {
  /** The limit for one attempt. */
  readonly timeoutMs: number;
  /** The most attempts at once. */
  readonly concurrency: number;
  /** These go before other known senders, because any stranger becomes known by a reply. */
  readonly preferred: readonly AgentAddress[];
  /** Whether the handler's output is sent back. */
  readonly reply: boolean;
  readonly shown: Shown;
  readonly signal: AbortSignal;
  readonly log: (event: "acknowledged" | "failed" | "reply-dropped", delivery: Delivery, detail?: string) => void;
}

/** Serves until the signal aborts. Throws if the endpoint fails, or if another process already takes this agent's messages. */
export async function serve(endpoint: Endpoint, handler: Handler, options: ServeOptions): Promise<void> {
  const { timeoutMs, reply, log } = options;
  const ending = new AbortController();
  const signal = AbortSignal.any([options.signal, ending.signal]);
  const turns = new Turns(options.concurrency);
  const rankOf = ({ standing, message }: Delivery): number =>
    standing !== "known" ? 2 : options.preferred.includes(message.sender) ? 0 : 1;

  const attempt = async (delivery: Delivery): Promise<Input> => {
    signal.throwIfAborted();
    // The owner may have acknowledged the message or blocked its sender while it waited.
    const { done, value: current } = await endpoint.inbox({ from: delivery.sequence }).next();
    if (done || current.id !== delivery.id || current.standing === "blocked") return Input.read([]);
    if (await dropIfRetired(endpoint, current)) return Input.read([]);
    // A model would answer it, and a program could act on a decision that does not count.
    if (await isApprovalMessage(endpoint, current.message)) return Input.read([]);
    // An earlier run has replied, and ended before the acknowledgment. If the look-up fails, the key still prevents a second reply.
    if (reply && (await findReply(endpoint, current.message).catch(() => undefined))) return Input.read([]);
    // A handler that trusts `sender` cannot tell the name's second holder from the first.
    if (
      current.standing !== "known" &&
      endpoint.state.keyChanges.some(({ address }) => address === current.message.sender)
    ) {
      throw new Error("held back, because this name has appeared with two keys; acknowledge the message to drop it");
    }
    await options.shown.note(endpoint, [current.message]);
    const timeout = AbortSignal.timeout(timeoutMs);
    return handler(messageView(current), AbortSignal.any([signal, timeout])).catch((error: unknown) => {
      throw timeout.aborted ? new Error(`it took longer than ${timeoutMs / 1000} s`) : error;
    });
  };

  /** Repeats one step, so that a failed reply does not run the handler again. */
  const repeat = async <T>(delivery: Delivery, step: () => Promise<T>): Promise<T> => {
    for (let delayMs = FIRST_RETRY_MS; ; delayMs = Math.min(2 * delayMs, LONGEST_RETRY_MS)) {
      try {
        return await step();
      } catch (error) {
        signal.throwIfAborted();
        log("failed", delivery, `${report(error).message}; next attempt in ${delayMs / 1000} s`);
        await sleep(delayMs, undefined, { signal });
      }
    }
  };

  /** Sends the result of `write`, if there is one. Returns the error's code if the reply is dropped. */
  const post = async (delivery: Delivery, write: () => Content | undefined): Promise<string | undefined> => {
    const { message } = delivery;
    try {
      const content = write();
      if (content === undefined || (await findReply(endpoint, message))) return undefined;
      const context = { at: endpoint.now(), after: message.hash, replyTo: message.hash };
      await replyOnce(endpoint, message, withContext(content, context), 0);
      return undefined;
    } catch (error) {
      const { code, message: detail } = report(error);
      if (!FINAL_FOR_REPLY.includes(code)) throw error;
      log("reply-dropped", delivery, detail);
      return code;
    }
  };

  const sendReply = async (delivery: Delivery, output: Input): Promise<void> => {
    const dropped = await post(delivery, () => {
      // Like the shell's `$(…)`, drop only the line ends after the output.
      const text = output.text("the reply").replace(/(?<![\r\n])[\r\n]+$/, "");
      return text.trim() === "" ? undefined : replyContent(delivery, text);
    });
    // An agent that has asked would otherwise wait until its deadline.
    if (dropped === "content-invalid") await post(delivery, () => readQuestion(delivery.message)?.refuse(NO_ANSWER));
  };

  const deliver = async (delivery: Delivery): Promise<void> => {
    const output = await repeat(delivery, () => turns.take(rankOf(delivery), () => attempt(delivery)));
    if (reply) await repeat(delivery, () => sendReply(delivery, output));
    await repeat(delivery, delivery.acknowledge);
    log("acknowledged", delivery);
  };

  /** The last queued delivery of each conversation. It rejects only when serving ends. */
  const queues = new Map<string, Promise<void>>();
  try {
    for await (const delivery of endpoint.messages({ signal })) {
      const { address } = delivery.message;
      const queued = Promise.resolve(queues.get(address)).then(() => deliver(delivery));
      queued.catch(() => undefined);
      queues.set(address, queued);
    }
  } finally {
    ending.abort();
    await Promise.allSettled(queues.values());
  }
}

/** For a question, the output is the answer: as JSON if that is exact and fits the schema, otherwise as a string. */
function replyContent({ message }: Delivery, output: string): Content {
  const question = readQuestion(message);
  if (question === undefined) return toContent(output, undefined);
  for (const parse of [() => exactJson("the reply", output), () => output]) {
    try {
      return question.answer(parse());
    } catch {
      // Try the next form.
    }
  }
  return question.refuse(NO_ANSWER);
}
