/**
 * An agent must answer each message once, also across crashes, and no sender may keep it from the others. This loop does that for
 * `serve` and `AgentObject`. Start at `Server.run`.
 *
 * Each message passes three steps: `#check` filters it, `#handle` calls the app, and `#finish` stores the reply and acknowledges it.
 * So delivery is at least once (the conversation specification, "Pending runtime delivery"). A `FairScheduler` chooses which step
 * runs next. A message that may not be handled yet is *held*: it stays unacknowledged, and is checked again later.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { isUser, looksLikeDevice } from "../rules/addresses.js";
import { hasCode } from "../rules/errors.js";
import { errorFields, type LogFields } from "../rules/log/line.js";
import type { Level } from "../rules/log/logger.js";
import type { Address, AgentAddress, Content, Delivery, UserAddress } from "../rules/types.js";
import { userKey } from "../rules/users/principal.js";
import { abortable, linkedController } from "../rules/util/abort.js";
import type { PostReader } from "../endpoint/posts/reader.js";
import { userOfKey } from "../users/directory.js";
import type { Judge } from "../users/judge.js";
import { Replier } from "./reply.js";
import { type Job, type Rank, type MessageStep, FairScheduler } from "./rules/fair_scheduler.js";
import type { MessageHandler, ServeEvent, ServeOptions } from "./types.js";

const FIRST_RETRY_MS = 1_000;

/** How long the app may take for one message, unless it chooses another limit. */
const HANDLING_MS_MAX = 300_000;

const LOG_LEVELS: Record<ServeEvent["kind"], Level> = {
  acknowledged: "debug",
  held: "warn",
  dropped: "warn",
  "reply-dropped": "error",
  failed: "error",
};

interface ServerParts {
  readonly endpoint: Endpoint;
  readonly judge: Judge;
  readonly reader: PostReader;
}

/** The internal options that only an `AgentObject` sets. */
interface Hosting {
  readonly firstRetryMs?: number;
  /** Gets the error of each event but `dropped`, with the ids for the log. */
  readonly onError?: (error: unknown, ids: LogFields) => void;
  /** Whether a call of the handler for the delivery `id` has started and never ended, for example because of a crash. */
  readonly wasInterrupted?: (id: string) => boolean;
  /** Limits the replies that one party can cause. */
  readonly replies?: {
    /** Why the party's messages must wait, if they must. */
    refusal(party: string): string | undefined;
    charge(party: string, reply: Content): void;
  };
}

/** A queued message. Its content is read again when it is needed, so a long queue takes little memory. */
interface Work extends Job {
  readonly conversation: Address;
  readonly id: string;
  /** The post's id. */
  readonly post: string;
  readonly hash: string;
  readonly sender: AgentAddress;
  /** The sender's user once that is known, and otherwise the sender. */
  from: AgentAddress | UserAddress;
  /** The event `held` is reported only once for a message. */
  wasHeld?: true;
  /** Set for the step `finish`, if the handler was called. */
  replier?: Replier;
}

/** After `hold`, a message is checked again soon. `hold-for-device` waits for a device to be accepted or to answer, which may take days. */
type Next = MessageStep | "hold" | "hold-for-device" | "done";

export class Server {
  readonly #endpoint: Endpoint;
  readonly #judge: Judge;
  readonly #reader: PostReader;
  /** The conversations in which a reply waits, because they have too many uncertified posts. */
  readonly #full = new Set<string>();
  readonly #handler: MessageHandler;
  readonly #options: ServeOptions & Hosting;
  readonly #scheduler: FairScheduler<Work>;
  /** Aborts when serving ends. */
  readonly #ending: AbortController;
  readonly #running = new Set<Promise<void>>();
  #cancelRetry = (): void => undefined;

  constructor({ endpoint, judge, reader }: ServerParts, handler: MessageHandler, options: ServeOptions & Hosting) {
    this.#endpoint = endpoint;
    this.#judge = judge;
    this.#reader = reader;
    this.#handler = handler;
    this.#options = options;
    this.#scheduler = new FairScheduler(options.concurrency ?? 1, options.firstRetryMs ?? FIRST_RETRY_MS);
    this.#ending = linkedController(options.signal);
  }

  /** Whether a message is being worked on, or waits for its turn. */
  get isBusy(): boolean {
    return this.#scheduler.isBusy;
  }

  /** Call it once. When it has settled, no further step begins. */
  async run(): Promise<void> {
    const { signal } = this.#ending;
    const { takeOver = false } = this.#options;
    void this.#releaseOnChanges();
    try {
      for await (const delivery of this.#reader.exclusiveCursor({ takeOver, signal })) {
        const { id, sequence, message } = delivery;
        const { address: conversation, author: sender, postId: post, hash } = message;
        const user = await this.#storedUserOf(sender);
        this.#scheduler.add(
          { id, sequence, conversation, post, hash, sender, from: user ?? sender },
          this.#rankOf(delivery),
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

  /** A held message may pass after its sender or its device has been accepted, or when its conversation has room for the reply. */
  async #releaseOnChanges(): Promise<void> {
    for await (const event of this.#endpoint.events({ signal: this.#ending.signal })) {
      const isAccepted = event.kind === "value" && userOfKey(event.key) !== undefined;
      const hasRoom = event.kind === "post" && event.stage === "certified" && this.#full.delete(event.address);
      if (!isAccepted && !hasRoom && event.kind !== "contacts" && event.kind !== "missed") continue;
      this.#scheduler.release();
      this.#startSteps();
    }
  }

  /** The sender's cached user, so that the scheduler treats all its devices as one party. `#check` reports a failing store. */
  async #storedUserOf(sender: AgentAddress): Promise<UserAddress | undefined> {
    if (!looksLikeDevice(sender)) return undefined;
    return this.#endpoint.values
      .get<UserAddress>(userKey(sender))
      .catch(this.#endpoint.log.onFailure("reading the stored devices"));
  }

  #rankOf({ standing, message }: Delivery): Rank {
    if (standing !== "known") return "stranger";
    return this.#options.preferred?.includes(message.author) ? "preferred" : "known";
  }

  #startSteps(): void {
    if (this.#ending.signal.aborted) return;
    const { now, startTimer } = this.#endpoint.clock;
    for (let turn = this.#scheduler.start(now()); turn !== undefined; turn = this.#scheduler.start(now())) {
      const running: Promise<void> = this.#take(turn.job, turn.step).finally(() => {
        this.#running.delete(running);
        this.#startSteps();
      });
      this.#running.add(running);
    }
    this.#cancelRetry();
    const { dueAt } = this.#scheduler;
    if (dueAt < Infinity) this.#cancelRetry = startTimer(() => this.#startSteps(), Math.max(dueAt - now(), 0));
  }

  /** Never rejects. */
  async #take(work: Work, step: MessageStep): Promise<void> {
    const { id, sender } = work;
    try {
      const next = await this.#runStep(work, step);
      if (next === "hold") return this.#scheduler.hold(work, this.#endpoint.clock.now());
      if (next === "hold-for-device") return this.#scheduler.holdForDevice(work, this.#endpoint.clock.now());
      if (next !== "done") return this.#scheduler.advance(work, next, isUser(work.from) ? work.from : undefined);
      this.#scheduler.done(work);
      this.#emit(work, { kind: "acknowledged", id, sender });
    } catch (error) {
      const retryInMs = this.#scheduler.fail(work, this.#endpoint.clock.now());
      if (!this.#ending.signal.aborted) this.#emit(work, { kind: "failed", id, sender, error, retryInMs });
    }
  }

  #runStep(work: Work, step: MessageStep): Promise<Next> {
    if (step === "check") return this.#check(work);
    return step === "finish" ? this.#finish(work) : this.#handle(work);
  }

  /** Decides whether the handler gets the message. */
  async #check(work: Work): Promise<Next> {
    const endpoint = this.#endpoint;
    const delivery = await this.#reader.reread(work);
    // Other code has acknowledged it, perhaps in another tab.
    if (delivery === undefined) return "done";
    const { standing, message } = delivery;
    const { id, sender } = work;
    if (standing === "blocked") return "finish";
    if (this.#options.admits?.({ message, standing }) === false) return "hold";
    // The name may now belong to someone else, and a handler that trusts names would not notice.
    if (standing !== "known" && endpoint.state.keyChanges.some(({ address }) => address === sender))
      return this.#hold(work, `${sender} is held back, because this name has appeared with two keys`);
    // An earlier run has replied, and ended before the acknowledgment.
    if (await this.#hasReply(work)) return "finish";

    const { from, device } = await abortable(this.#judge.check(message.address, message), this.#ending.signal);
    work.from = from;
    if (device === "unaccepted")
      return this.#hold(work, `${sender} is held back until that device is accepted`, "hold-for-device");
    if (device === "ok") {
      const refusal = this.#options.replies?.refusal(from);
      if (refusal !== undefined) return this.#hold(work, refusal);
      return this.#options.wasInterrupted?.(id) ? "recover" : "handle";
    }
    this.#emit(work, { kind: "dropped", id, sender, error: new Error(`${sender} is a ${device} device`) });
    return "finish";
  }

  async #hasReply({ conversation, hash }: Work): Promise<boolean> {
    return (await this.#endpoint.findSent(conversation, hash)) !== undefined;
  }

  /** Calls the app. This step occupies one of the `concurrency` slots, so it avoids the network. */
  async #handle(work: Work): Promise<Next> {
    const endpoint = this.#endpoint;
    const { id, from } = work;
    // While the message waited for its turn, it may have been acknowledged, or its sender blocked, retired or suspended.
    const delivery = await this.#reader.reread(work);
    if (delivery === undefined || delivery.standing === "blocked") return "check";
    const { standing, message } = delivery;
    const stored = isUser(from) ? await this.#judge.check(message.address, message, Infinity) : undefined;
    if (stored !== undefined && stored.device !== "ok") return "check";

    endpoint.log.debug("handler called", { conversation: message.address, post: work.post });
    const reply = await this.#withTimeout(async (signal) => this.#handler(message, { id, from, standing, signal }));
    work.replier = new Replier(endpoint, message, reply);
    return "finish";
  }

  /** A handler may never return, so this rejects at the deadline even if `handle` ignores its signal. */
  #withTimeout<T>(handle: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const ending = this.#ending.signal;
    ending.throwIfAborted();
    const ms = this.#options.timeoutMs ?? HANDLING_MS_MAX;
    const late = () => new Error(`the handler took longer than ${ms / 1000} s`);
    return this.#endpoint.clock.withDeadline({ ms, late }, ending, (signal) => abortable(handle(signal), signal));
  }

  async #finish(work: Work): Promise<Next> {
    const { id, sender, from, replier } = work;
    try {
      await replier?.send({
        signal: this.#ending.signal,
        onStored: (content) => this.#options.replies?.charge(from, content),
        onDropped: (error) => this.#emit(work, { kind: "reply-dropped", id, sender, error }),
      });
    } catch (thrown) {
      if (!isConversationFull(thrown)) throw thrown;
      this.#full.add(work.conversation);
      return this.#hold(
        work,
        `the reply to ${sender} waits until it has answered the earlier posts`,
        "hold-for-device",
      );
    }
    await this.#reader.acknowledge([id]);
    return "done";
  }

  #hold(work: Work, reason: string, next: Next = "hold"): Next {
    if (!work.wasHeld) this.#emit(work, { kind: "held", id: work.id, sender: work.sender, error: new Error(reason) });
    work.wasHeld = true;
    return next;
  }

  /** An error in the listener must not stop the loop. */
  #emit({ conversation, post, from }: Work, event: ServeEvent): void {
    const { log } = this.#endpoint;
    const { onEvent, onError } = this.#options;
    const ids = { conversation, post, from };
    // An app that listens reports the errors itself.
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
