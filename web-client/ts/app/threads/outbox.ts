/**
 * The durable outbox of chat messages. A message is stored in `Endpoint.values`, fanned out as one post for each receiving device,
 * and then deleted. Each thread is a FIFO queue that retries with exponential backoff. Start at `#deliver`.
 *
 * No lock is needed. Any tab may deliver any message, because all make the same posts, in the same order, with the same idempotency
 * keys.
 */
import type { EndpointEvent } from "../../rules/events.js";
import { isUser } from "../../rules/addresses.js";
import type { Endpoint } from "../../endpoint/index.js";
import { ConclaveError, type ErrorCode } from "../../rules/errors.js";
import type { Address, AgentAddress, Content } from "../../rules/types.js";
import { CoalescingTask } from "../../rules/util/coalescing_task.js";
import { isGroup } from "../../rules/threads/address.js";
import { copyOf, type Outgoing, postFor } from "../../rules/threads/outgoing.js";
import { settlementOf } from "../../rules/util/settlement.js";
import { backoffMs } from "../../rules/util/time.js";
import { storeOnce } from "../posts/store_once.js";
import type { People } from "./people.js";
import type { ThreadAddress } from "../../rules/threads/types.js";

/** A key continues with a time, so the values are listed in the order of their sends. */
const PREFIX = "threads/out/";

/** The key for `sendOnce` of a message's post, in each of its conversations. */
const postKey = (id: string): string => `threads/${id}`;

/** How many messages may wait. One thread cannot take the room of all. */
export const WAITING_MAX = { inThread: 256, inAll: 4_096 };

/** The exponential backoff of a thread whose first message cannot be posted. */
const RETRY_MS = { first: 1_000, longest: 60_000 };
/** With more waiting threads, the longest delay grows, so that their lookups stay within the Registry's limits. */
const THREADS_AT_FULL_PACE = 10;

/** The errors that mark a message as failed, unless they are `retryable`. */
const REFUSALS: readonly ErrorCode[] = [
  "invalid-address",
  "unknown-agent",
  "blocked",
  "device-retired",
  "content-invalid",
  "certification-unavailable",
];

/** What came of one post. `full` means that its conversation has too many unfinished posts. */
type Outcome = "recorded" | "full" | ConclaveError;

/** The messages of one thread leave one after the other. */
interface ThreadQueue {
  readonly attempts: CoalescingTask<void>;
  delayMs: number;
  cancelRetry?: (() => void) | undefined;
}

export class Outbox {
  readonly #endpoint: Endpoint;
  readonly #people: People;
  readonly #closed: AbortSignal;
  readonly #reads = new CoalescingTask(() => this.#read());
  readonly #queues = new Map<ThreadAddress, ThreadQueue>();
  /** Settles when the latest `add` has. */
  #adding: Promise<unknown> = Promise.resolve();
  #values = new Map<string, Outgoing>();
  #stale: Set<string> | "all" = "all";
  #lastTime = 0;

  constructor(endpoint: Endpoint, people: People, closed: AbortSignal) {
    this.#endpoint = endpoint;
    this.#people = people;
    this.#closed = closed;
    closed.addEventListener("abort", () => {
      for (const queue of this.#queues.values()) queue.cancelRetry?.();
    });
  }

  /** Invalidates the cached messages when any tab changes the stored ones. */
  take(event: EndpointEvent): void {
    if (event.kind === "missed") {
      this.#stale = "all";
      this.resume();
    } else if (event.kind === "value" && event.key.startsWith(PREFIX)) {
      if (this.#stale !== "all") this.#stale.add(event.key);
      // The tab that wrote the value delivers it, unless that tab dies first.
      this.#eachWaiting((thread) => this.#retryLater(thread));
    }
  }

  /** Attempts every waiting message now. */
  resume(): void {
    this.#eachWaiting((thread) => void this.#queueOf(thread).attempts.run());
  }

  /** Returns the stored messages, oldest first. */
  async read(): Promise<Outgoing[]> {
    return (await this.#reads.run()).map(([, outgoing]) => outgoing);
  }

  /** Resolves when a message is stored, behind those of earlier calls. It is delivered in the background. */
  async add(outgoing: Outgoing): Promise<void> {
    const adding = this.#adding.then(async () => {
      await this.#store(outgoing);
      void this.#queueOf(outgoing.thread).attempts.run();
    });
    this.#adding = settlementOf(adding);
    return adding;
  }

  /** Resolves when every message that was added or resumed has had an attempt. */
  async flush(): Promise<void> {
    await this.#adding;
    // `resume` begins its attempts after a read.
    await this.read().catch(this.#endpoint.log.onFailure("reading the outbox"));
    await Promise.all([...this.#queues.values()].map(({ attempts }) => attempts.idle()));
  }

  async #store(outgoing: Outgoing): Promise<void> {
    const { id, thread } = outgoing;
    const values = await this.#reads.run();
    const inThread = values.filter(([, other]) => other.thread === thread).length;
    if (inThread >= WAITING_MAX.inThread || values.length >= WAITING_MAX.inAll)
      throw new ConclaveError("certification-unavailable", "too many messages are waiting", { retryable: true });
    // The clock may have been set back since the last one.
    const stored = Number.parseInt(values.at(-1)?.[0].slice(PREFIX.length) ?? "0");
    this.#lastTime = Math.max(this.#endpoint.clock.now(), this.#lastTime + 1, stored + 1);
    const key = `${PREFIX}${String(this.#lastTime).padStart(16, "0")}/${id}`;
    await this.#endpoint.values.put(key, outgoing);
    // The event of this write may still be queued, and the next attempt must find the message.
    if (this.#stale !== "all") this.#stale.add(key);
  }

  async discard(isMeant: (outgoing: Outgoing) => boolean): Promise<void> {
    for (const [key, outgoing] of await this.#reads.run())
      if (isMeant(outgoing)) await this.#endpoint.values.delete(key);
  }

  async #read(): Promise<[string, Outgoing][]> {
    const { values } = this.#endpoint;
    const stale = this.#stale;
    this.#stale = new Set();
    try {
      if (stale === "all") this.#values = new Map(await values.list<Outgoing>(PREFIX));
      for (const key of stale === "all" ? [] : stale) {
        const outgoing = await values.get<Outgoing>(key);
        if (outgoing === undefined) this.#values.delete(key);
        else this.#values.set(key, outgoing);
      }
    } catch (thrown) {
      this.#stale = "all";
      throw thrown;
    }
    return [...this.#values].sort(([one], [other]) => (one < other ? -1 : 1));
  }

  #eachWaiting(act: (thread: ThreadAddress) => void): void {
    this.read().then(
      (all) => new Set(all.flatMap(({ thread, refusal }) => (refusal ? [] : [thread]))).forEach(act),
      this.#endpoint.log.onFailure("reading the outbox"),
    );
  }

  #queueOf(thread: ThreadAddress): ThreadQueue {
    const queue: ThreadQueue = this.#queues.get(thread) ?? {
      attempts: new CoalescingTask(() => this.#attempt(thread, queue)),
      delayMs: 0,
    };
    this.#queues.set(thread, queue);
    return queue;
  }

  #retryLater(thread: ThreadAddress): void {
    const queue = this.#queueOf(thread);
    if (queue.cancelRetry !== undefined || this.#closed.aborted) return;
    const waiting = [...this.#queues.values()].filter(({ delayMs }) => delayMs > 0).length;
    const longest = RETRY_MS.longest * Math.max(1, waiting / THREADS_AT_FULL_PACE);
    // The cap varies, so the backoff continues from the last delay, and not from a count of failures.
    queue.delayMs = queue.delayMs === 0 ? RETRY_MS.first : backoffMs({ first: queue.delayMs, longest }, 2);
    queue.cancelRetry = this.#endpoint.clock.startTimer(() => {
      queue.cancelRetry = undefined;
      void queue.attempts.run();
    }, queue.delayMs);
  }

  /** Delivers a thread's messages up to the first that must wait. Never throws. */
  async #attempt(thread: ThreadAddress, queue: ThreadQueue): Promise<void> {
    // On a retry, the stored list of devices is the reason for waiting, so it must not be used again.
    const maxAgeMs = queue.delayMs > RETRY_MS.first ? Math.min(queue.delayMs / 2, RETRY_MS.longest) : undefined;
    try {
      for (const [key, outgoing] of await this.#reads.run()) {
        if (outgoing.thread !== thread) continue;
        if (!(await this.#deliver(key, outgoing, maxAgeMs))) return this.#retryLater(thread);
      }
      queue.cancelRetry?.();
      Object.assign(queue, { delayMs: 0, cancelRetry: undefined });
    } catch (error) {
      this.#endpoint.log.failed("sending a message", error, { thread });
      this.#retryLater(thread);
    }
  }

  /** Returns `false` if the message must wait. */
  async #deliver(key: string, outgoing: Outgoing, maxAgeMs: number | undefined): Promise<boolean> {
    const { id, thread } = outgoing;
    if (outgoing.refusal !== undefined) return true;
    const { own } = this.#people;
    const devices = isUser(thread) ? await this.#people.recipientsOf(thread, maxAgeMs) : undefined;
    this.#endpoint.log.debug("sending a message", { thread, message: id, devices: devices?.length });
    if (devices?.length === 0) return false;
    const owns = own === undefined || own === thread || isGroup(thread) ? [] : await this.#people.recipientsOf(own);
    const chosen = await this.#choose(key, [...(devices ?? []), ...owns]);
    if (chosen === undefined) return true;

    const receivers = devices?.filter((device) => chosen.includes(device)) ?? [thread as Address];
    const outcomes = await Promise.all(receivers.map((to) => this.#record(to, id, postFor(outgoing, to))));
    const gone = chosen.filter((device) => !receivers.includes(device) && !owns.includes(device));
    if (outcomes.includes("recorded") || (await this.#wasRecorded(gone, id))) {
      // A copy that cannot be made is left out: the receiver has the message.
      const others = owns.filter((device) => chosen.includes(device) && device !== thread);
      await Promise.all(others.map((to) => this.#record(to, id, copyOf(outgoing))));
      await this.#endpoint.values.delete(key);
      return true;
    }
    const [refusal] = outcomes;
    if (typeof refusal === "object" && !outcomes.includes("full")) {
      await this.#refuse(key, refusal);
      return true;
    }
    // Nobody has the message, so the next attempt may choose other devices.
    await this.#endpoint.values.update<Outgoing>(key, (stored) => stored && { ...stored, devices: undefined });
    return false;
  }

  /** Whether an attempt before a crash reached one of these devices, which get no posts any more. */
  async #wasRecorded(devices: readonly AgentAddress[], id: string): Promise<boolean> {
    const posts = await Promise.all(devices.map((device) => this.#endpoint.findSent(device, postKey(id))));
    return posts.some((post) => post !== undefined);
  }

  /** Returns the devices that the first attempt found; `undefined` if the message is gone. */
  async #choose(key: string, devices: readonly AgentAddress[]): Promise<readonly AgentAddress[] | undefined> {
    const fix = (stored: Outgoing | undefined) => stored && { ...stored, devices: stored.devices ?? devices };
    const { values } = this.#endpoint;
    const stored = await (devices.length === 0 ? values.get<Outgoing>(key) : values.update(key, fix));
    return stored && (stored.devices ?? []);
  }

  async #refuse(key: string, { code, message }: ConclaveError): Promise<void> {
    await this.#endpoint.values.update<Outgoing>(key, (stored) => stored && { ...stored, refusal: { code, message } });
  }

  async #record(to: Address, id: string, content: Content): Promise<Outcome> {
    try {
      await storeOnce(this.#endpoint, to, postKey(id), content);
      return "recorded";
    } catch (thrown) {
      if (!(thrown instanceof ConclaveError && REFUSALS.includes(thrown.code))) throw thrown;
      return thrown.retryable ? "full" : thrown;
    }
  }
}
