/**
 * The message loop behind `serve` and `AgentObject`. It replies to each message only once, even across crashes, and
 * prevents any sender from starving the others. Start at `MessageServer.run`.
 *
 * Each message goes through three steps: `#runCheckStep` filters it, `#runHandleStep` calls the app, and
 * `#runFinishStep` stores the reply and acknowledges the message. Delivery is therefore at least once (the conversation
 * specification, "Pending runtime delivery"). A `FairScheduler` chooses which step runs next. A message that is not
 * allowed to be handled yet is *held*: it stays unacknowledged and is checked again later.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { isUser, looksLikeDevice } from "../rules/addresses.js";
import { hasCode } from "../rules/errors.js";
import { errorFields, type LogFields } from "../rules/log/line.js";
import type { Level } from "../rules/log/logger.js";
import type { Address, AgentAddress, Content, UserAddress } from "../rules/types.js";
import { deviceUserCacheKey } from "../rules/users/principal.js";
import { abortable, linkedController } from "../rules/util/abort.js";
import type { Delivery } from "../endpoint/posts/delivery.js";
import { userOfDeviceListKey } from "../users/device_directory.js";
import { readMarks, readPreviousHash } from "./read_marks.js";
import { ReplySender } from "./reply.js";
import { type MessageJob, type SenderRank, type MessageStep, FairScheduler } from "./rules/fair_scheduler.js";
import type { MessageHandler, ServeEvent, ServeOptions } from "./types.js";

const FIRST_RETRY_MS = 1_000;

/** The default timeout for one call of the app's message handler. */
const HANDLING_MS_MAX = 300_000;

const LOG_LEVELS: Record<ServeEvent["kind"], Level> = {
  acknowledged: "debug",
  held: "warn",
  dropped: "warn",
  "reply-dropped": "error",
  failed: "error",
};

/** The internal options that only an `AgentObject` sets. */
interface AgentObjectServeOptions {
  readonly firstRetryMs?: number;
  /**
   * Called with the error of every `failed`, `held` or `reply-dropped` event, along with log fields that identify the
   * message.
   */
  readonly onError?: (error: unknown, ids: LogFields) => void;
  /**
   * Returns whether the delivery `id` is suspected of crashing the handler, because its earlier calls never completed.
   * Suspects are handled one at a time.
   */
  readonly isSuspect?: (id: string) => boolean;
  /** The budget that limits how many replies one party (a user or a standalone agent) can trigger. */
  readonly replies?: {
    /** Returns the reason why the party's messages must be held back, or `undefined` if they may be handled now. */
    holdReason(party: string): string | undefined;
    charge(party: string, reply: Content): void;
  };
}

/** A queued message, without its content. The content is reread when needed, so a long queue uses little memory. */
interface QueuedMessage extends MessageJob {
  readonly conversation: Address;
  readonly id: string;
  /** The post's id. */
  readonly post: string;
  readonly hash: string;
  readonly sender: AgentAddress;
  /** The user who owns the sending device, once known, and otherwise the sender itself. */
  from: AgentAddress | UserAddress;
  /** Set once a `held` event has been emitted for this message, so that it is emitted only once. */
  wasHeld?: true;
  /** Set once the handler has been called with this message, even if it then failed. */
  wasDelivered?: true;
  /** Sends the handler's reply during the `finish` step. Unset if the handler was not called. */
  replier?: ReplySender;
}

/**
 * What happens to a message after a step completes. `hold` retries it soon, whereas `hold-for-device` waits for a
 * device to be accepted or to respond, which may take days.
 */
type StepOutcome = MessageStep | "hold" | "hold-for-device" | "done";

export class MessageServer {
  readonly #endpoint: Endpoint;
  /**
   * The conversations that have too many uncertified posts to accept another, so that a reply to them is being held
   * back.
   */
  readonly #fullConversations = new Set<string>();
  readonly #handler: MessageHandler;
  readonly #options: ServeOptions & AgentObjectServeOptions;
  readonly #scheduler: FairScheduler<QueuedMessage>;
  /** Aborted when the server stops. */
  readonly #ending: AbortController;
  readonly #running = new Set<Promise<void>>();
  #cancelRetry = (): void => undefined;

  constructor(endpoint: Endpoint, handler: MessageHandler, options: ServeOptions & AgentObjectServeOptions) {
    this.#endpoint = endpoint;
    this.#handler = handler;
    this.#options = options;
    this.#scheduler = new FairScheduler(options.concurrency ?? 1, options.firstRetryMs ?? FIRST_RETRY_MS);
    this.#ending = linkedController(options.signal);
  }

  /** Whether any message is being processed or is waiting for its turn. */
  get isBusy(): boolean {
    return this.#scheduler.isBusy;
  }

  /**
   * Reads and processes messages until the signal aborts or the endpoint closes. Call it only once. No further step
   * starts after the returned promise settles.
   */
  async run(): Promise<void> {
    const { signal } = this.#ending;
    const { takeOver = false } = this.#options;
    void this.#releaseHeldOnEvents();
    try {
      for await (const delivery of this.#endpoint.messages({ takeOver, signal })) {
        const { id, sequence, message } = delivery;
        const { address: conversation, author: sender, postId: post, hash } = message;
        const user = await this.#cachedUser(sender);
        this.#scheduler.add(
          { id, sequence, conversation, post, hash, sender, from: user ?? sender },
          this.#senderRank(delivery),
          user,
        );
        this.#startSteps();
      }
    } finally {
      this.#ending.abort();
      this.#cancelRetry();
      await Promise.all(this.#running);
    }
  }

  /**
   * Retries the held messages whenever an endpoint event may have unblocked them: a sender or device was accepted, the
   * connection is back, or a full conversation now has space for the reply.
   */
  async #releaseHeldOnEvents(): Promise<void> {
    for await (const event of this.#endpoint.events({ signal: this.#ending.signal })) {
      const isAccepted = event.kind === "value" && userOfDeviceListKey(event.key) !== undefined;
      const hasRoom =
        event.kind === "post" && event.stage === "certified" && this.#fullConversations.delete(event.address);
      const isOnline = event.kind === "connection" && event.state === "online";
      if (!isAccepted && !hasRoom && !isOnline && event.kind !== "contacts" && event.kind !== "missed") continue;
      this.#scheduler.releaseHeld();
      this.#startSteps();
    }
  }

  /**
   * Returns the sender's user if it is cached in the store, so that the scheduler can treat all of a user's devices as
   * one party. A store failure is only logged here, because `#runCheckStep` reports it.
   */
  async #cachedUser(sender: AgentAddress): Promise<UserAddress | undefined> {
    if (!looksLikeDevice(sender)) return undefined;
    return this.#endpoint.values
      .get<UserAddress>(deviceUserCacheKey(sender))
      .catch(internalsOf(this.#endpoint).log.failureHandler("reading the stored devices"));
  }

  #senderRank({ contactStatus, message }: Delivery): SenderRank {
    if (contactStatus !== "known") return "stranger";
    return this.#options.preferred?.includes(message.author) ? "preferred" : "known";
  }

  #startSteps(): void {
    if (this.#ending.signal.aborted) return;
    const { now, startTimer } = internalsOf(this.#endpoint).clock;
    for (let turn = this.#scheduler.startNext(now()); turn !== undefined; turn = this.#scheduler.startNext(now())) {
      const running: Promise<void> = this.#runAndReport(turn.job, turn.step).finally(() => {
        this.#running.delete(running);
        this.#startSteps();
      });
      this.#running.add(running);
    }
    this.#cancelRetry();
    const { nextRetryAt } = this.#scheduler;
    if (nextRetryAt < Infinity)
      this.#cancelRetry = startTimer(() => this.#startSteps(), Math.max(nextRetryAt - now(), 0));
  }

  /** Runs one step for a message and reports the outcome to the scheduler. Never rejects. */
  async #runAndReport(work: QueuedMessage, step: MessageStep): Promise<void> {
    const { id, sender } = work;
    try {
      const next = await this.#runStep(work, step);
      if (next === "hold") return this.#scheduler.hold(work, internalsOf(this.#endpoint).clock.now());
      if (next === "hold-for-device")
        return this.#scheduler.holdForDevice(work, internalsOf(this.#endpoint).clock.now());
      if (next !== "done") return this.#scheduler.advance(work, next, isUser(work.from) ? work.from : undefined);
      this.#scheduler.complete(work);
      this.#emit(work, { kind: "acknowledged", id, sender });
    } catch (error) {
      const retryInMs = this.#scheduler.fail(work, internalsOf(this.#endpoint).clock.now());
      if (!this.#ending.signal.aborted) this.#emit(work, { kind: "failed", id, sender, error, retryInMs });
    }
  }

  #runStep(work: QueuedMessage, step: MessageStep): Promise<StepOutcome> {
    if (step === "check") return this.#runCheckStep(work);
    return step === "finish" ? this.#runFinishStep(work) : this.#runHandleStep(work);
  }

  /** Decides whether the message is passed to the handler, held back or skipped. */
  async #runCheckStep(work: QueuedMessage): Promise<StepOutcome> {
    const endpoint = this.#endpoint;
    const delivery = await this.#reread(work);
    // The message has already been acknowledged elsewhere, perhaps in another tab.
    if (delivery === undefined) return "done";
    const { contactStatus, message } = delivery;
    const { id, sender } = work;
    if (contactStatus === "blocked") return "finish";
    if (this.#options.canHandle?.({ message, contactStatus }) === false) return "hold";
    // The sender's key has changed, so the name may now belong to someone else, and a handler that trusts names would
    // not notice.
    if (contactStatus !== "known" && endpoint.state.keyChanges.some(({ address }) => address === sender))
      return this.#hold(work, `messages from ${sender} are held back because that name has appeared with two keys`);
    // An earlier run stored a reply but stopped before acknowledging the message.
    if (await this.#hasReply(work)) return "finish";

    const { from, device, isUnconfirmed } = await delivery.checkAuthor({ signal: this.#ending.signal });
    work.from = from;
    if (isUnconfirmed) return this.#hold(work, `messages from ${sender} are held back until the Registry responds`);
    if (device === "unaccepted")
      return this.#hold(work, `messages from ${sender} are held back until that device is accepted`, "hold-for-device");
    if (device === "ok") {
      const rejection = this.#options.replies?.holdReason(from);
      if (rejection !== undefined) return this.#hold(work, rejection);
      return this.#options.isSuspect?.(id) ? "recover" : "handle";
    }
    const reason = looksLikeDevice(sender) ? `${sender} is a ${device} device` : `${sender} is ${device}`;
    this.#emit(work, { kind: "dropped", id, sender, error: new Error(reason) });
    return "finish";
  }

  /**
   * Reads a delivery again, with its sender's current `contactStatus`. Returns `undefined` if it has been acknowledged.
   */
  async #reread({ id, sequence }: QueuedMessage): Promise<Delivery | undefined> {
    const { done, value } = await this.#endpoint.inbox({ from: sequence }).next();
    return done || value.id !== id ? undefined : value;
  }

  async #hasReply({ conversation, hash }: QueuedMessage): Promise<boolean> {
    return (await this.#endpoint.findSent(conversation, hash)) !== undefined;
  }

  /** Calls the app's handler. This step occupies one of the `concurrency` slots, so it avoids network lookups. */
  async #runHandleStep(work: QueuedMessage): Promise<StepOutcome> {
    const endpoint = this.#endpoint;
    const { id, from } = work;
    // While the message waited for its turn, it may have been acknowledged, or its sender blocked, retired or
    // suspended.
    const delivery = await this.#reread(work);
    if (delivery === undefined || delivery.contactStatus === "blocked") return "check";
    const { contactStatus, message } = delivery;
    // A device whose user is unknown has nothing cached, so checking it again would need a lookup.
    const stored = looksLikeDevice(from) ? undefined : await delivery.checkAuthor({ maxAgeMs: Infinity });
    if (stored !== undefined && stored.device !== "ok") return "check";
    const display = await readMarks(endpoint, message);
    const after = await this.#lastReceivedHash(work);

    work.wasDelivered = true;
    internalsOf(endpoint).log.debug("handler called", { conversation: message.address, post: work.post });
    const reply = await this.#withTimeout(async (signal) =>
      this.#handler(message, { id, from, contactStatus, ...display, signal }),
    );
    work.replier = new ReplySender(endpoint, message, after, reply);
    return "finish";
  }

  /**
   * Returns the hash of the last post that a reply to `work` can claim to have seen. That is the message itself, unless
   * it has overtaken another member's message that the handler has yet to receive.
   */
  async #lastReceivedHash({ conversation: address, sequence, hash }: QueuedMessage): Promise<string | null> {
    const overtaken = this.#scheduler.frontOf(address).find((one) => one.sequence < sequence && !one.wasDelivered);
    if (overtaken === undefined) return hash;
    return readPreviousHash(this.#endpoint, { address, author: overtaken.sender, postId: overtaken.post });
  }

  /**
   * Runs `handle` with the handler timeout. Rejects at the deadline even if `handle` ignores its signal, because a
   * handler may never return.
   */
  #withTimeout<T>(handle: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const ending = this.#ending.signal;
    ending.throwIfAborted();
    const ms = this.#options.timeoutMs ?? HANDLING_MS_MAX;
    const timeoutError = () => new Error(`the handler took longer than ${ms / 1000} s`);
    return internalsOf(this.#endpoint).clock.withDeadline({ ms, late: timeoutError }, ending, (signal) =>
      abortable(handle(signal), signal),
    );
  }

  async #runFinishStep(work: QueuedMessage): Promise<StepOutcome> {
    const { id, sender, from, replier } = work;
    try {
      await replier?.send({
        signal: this.#ending.signal,
        onStored: (content) => this.#options.replies?.charge(from, content),
        onDropped: (error) => this.#emit(work, { kind: "reply-dropped", id, sender, error }),
      });
    } catch (thrown) {
      if (!isConversationFull(thrown)) throw thrown;
      this.#fullConversations.add(work.conversation);
      return this.#hold(
        work,
        `the reply to ${sender} is held back until it responds to the earlier posts`,
        "hold-for-device",
      );
    }
    await internalsOf(this.#endpoint).client.call("acknowledge", [[id]]);
    return "done";
  }

  #hold(work: QueuedMessage, reason: string, next: StepOutcome = "hold"): StepOutcome {
    if (!work.wasHeld) this.#emit(work, { kind: "held", id: work.id, sender: work.sender, error: new Error(reason) });
    work.wasHeld = true;
    return next;
  }

  /**
   * Logs an event and passes it to the app's listeners. An exception from `onEvent` is caught so that it cannot stop
   * the loop.
   */
  #emit({ conversation, post, from }: QueuedMessage, event: ServeEvent): void {
    const { log } = internalsOf(this.#endpoint);
    const { onEvent, onError } = this.#options;
    const ids = { conversation, post, from };
    // An app that supplies `onEvent` reports errors itself, so log them only at debug level.
    const level = onEvent === undefined ? LOG_LEVELS[event.kind] : "debug";
    log.write(level, `delivery ${event.kind}`, { ...ids, ...("error" in event && errorFields(event.error)) });
    if ("error" in event && event.kind !== "dropped") onError?.(event.error, ids);
    try {
      onEvent?.(event);
    } catch (thrown) {
      log.error("onEvent failed", errorFields(thrown));
    }
  }
}

const isConversationFull = (thrown: unknown): boolean =>
  hasCode(thrown, "certification-unavailable") && thrown.retryable;
