/** Hands each unacknowledged message to the app, stores the reply, and only then acknowledges the message. */
import { delay, type Endpoint } from "../../endpoint/index.js";
import type { Address, Content, Delivery, Message, Standing } from "../../rules/types.js";
import { withContext } from "../../rules/content/context.js";
import { readContext } from "../../rules/content/read.js";
import { abortable } from "../../rules/util/abort.js";

/** How long the app may take for one message or result. */
const HANDLING_MS_MAX = 300_000;

/** How long a conversation waits after a failure, if the agent stays open. */
const RETRY_MS = 60_000;

/** What `onMessage` learns beside the message. */
export interface MessageContext {
  /** The same each time this message is handed over. Use it if something must happen only once. */
  readonly id: string;
  /** How this agent regards the sender now. */
  readonly standing: Standing;
  /** Aborts when the attempt is over: at the latest after five minutes. */
  readonly signal: AbortSignal;
}

/** The reply to a message, or nothing. */
export type Reply = string | Content | undefined | void;

export interface Handlers {
  onMessage(message: Message, context: MessageContext): Reply | Promise<Reply>;
  onError(error: unknown): void;
}

/** Runs the app's handler `name` with a signal that aborts when it is over, or has taken too long. */
export async function limited(name: string, work: (signal: AbortSignal) => Promise<void>): Promise<void> {
  const attempt = new AbortController();
  const tooLong = () => attempt.abort(new Error(`${name} took longer than ${HANDLING_MS_MAX} ms`));
  delay(HANDLING_MS_MAX, attempt.signal).then(tooLong, () => undefined);
  await work(attempt.signal).finally(() => attempt.abort());
}

export class Responder {
  readonly #endpoint: Endpoint;
  readonly #handlers: Handlers;
  readonly #onAcknowledged: () => void;
  /** The `sequence` of the first delivery that was not looked at. */
  #next = 0;
  /** The conversations whose oldest message has failed, with its `sequence`, and when they are tried again. */
  #waiting: { readonly addresses: Map<Address, number>; readonly until: number } | undefined;

  constructor(endpoint: Endpoint, handlers: Handlers, onAcknowledged: () => void) {
    this.#endpoint = endpoint;
    this.#handlers = handlers;
    this.#onAcknowledged = onAcknowledged;
  }

  /** The `sequence` of the newest delivery that waits after a failure. */
  get newestFailure(): number | undefined {
    return this.#waiting && Math.max(...this.#waiting.addresses.values());
  }

  /** Handles the messages that are there, one at a time. A failure holds back only the messages of its own conversation. */
  async handleAll(): Promise<void> {
    if (this.#waiting !== undefined && Date.now() >= this.#waiting.until) [this.#next, this.#waiting] = [0, undefined];
    for await (const delivery of this.#endpoint.inbox({ from: this.#next })) {
      const { address } = delivery.message;
      this.#next = delivery.sequence + 1;
      if (this.#waiting?.addresses.has(address)) continue;
      await this.#handle(delivery).catch((error: unknown) => {
        this.#waiting ??= { addresses: new Map(), until: Date.now() + RETRY_MS };
        this.#waiting.addresses.set(address, delivery.sequence);
        this.#handlers.onError(error);
      });
    }
  }

  /** Resolves when a new message is there, or when `signal` aborts. */
  async arrival(signal: AbortSignal): Promise<void> {
    for await (const _ of this.#endpoint.inbox({ from: this.#next, follow: true, signal })) return;
  }

  async #handle({ id, standing, message, acknowledge }: Delivery): Promise<void> {
    await limited("onMessage", async (signal) => {
      // After a reset, the reply may be there already.
      if (await this.#hasReply(message)) return;
      const reply = await abortable(
        Promise.resolve(this.#handlers.onMessage(message, { id, standing, signal })),
        signal,
      );
      if (reply === undefined) return;
      const hasContext = Array.isArray(reply) && readContext(reply) !== undefined;
      const content = hasContext ? reply : withContext(reply, { at: this.#endpoint.now(), after: message.hash });
      await this.#endpoint.sendOnce(message.address, message.hash, content, { until: "stored", signal });
    });
    await acknowledge();
    this.#onAcknowledged();
  }

  async #hasReply({ address, hash }: Message): Promise<boolean> {
    return (await this.#endpoint.findSent(address, hash)) !== undefined;
  }
}
