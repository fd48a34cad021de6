/**
 * The topics for which an agent wants pushes change with its conversations, and subscriptions expire. This reconciliation loop makes
 * the deployment's subscriptions match the engine's topics, and reports their state. Start at `#run`.
 *
 * It runs when the topics change and when a renewal is due, and retries a failure with exponential backoff. `recipient.ts` computes
 * and sends the differences.
 */
import { settlementOf } from "../../rules/util/settlement.js";
import type { Rpc } from "../../backend/calls.js";
import { fromCore } from "../../wasm/core_errors.js";
import type { Handle } from "../../conclave_web_client.js";
import { type ConclaveError, hasCode } from "../../rules/errors.js";
import type { PushStateEvent } from "../../rules/events.js";
import { newestFirst } from "../../rules/object/subscriptions.js";
import type { ReadSoFar } from "../../rules/object/sweep.js";
import type { Host } from "../../hosts/host.js";
import { sleep } from "../../time/timer.js";
import type { Connection } from "../../backend/transport/connection.js";
import { delayAfter } from "../../backend/transport/retry.js";
import type { CoreTransport } from "../core_transport.js";
import type { EventHub } from "../event_hub.js";
import { callPush, GET_KEY, pushError } from "./calls.js";
import { SubscriptionEviction } from "./eviction.js";
import { type ReadListing, Recipient, RENEW_MS } from "./recipient.js";
import { PushRows } from "./rows.js";
import type { Target } from "./rules/recipient_state.js";
import type { TopicListing, Rounds, TopicWithKey } from "./rules/topic_listing.js";

/** The least time between two updates in the background, so that a flood of invitations shares its calls and its writes. */
const GAP_MS = 250;

/** The longest delay before a failed update is tried again. */
const RETRY_MS_MAX = 60_000;
/** The failures of an update that become a `push` event. */
const REPORTED_CODES = ["network-unavailable", "unauthenticated", "credential-failed", "resource-exhausted"] as const;

const OFF: PushStateEvent = { kind: "push", state: "off", code: null, detail: null };

/** Some stored topics in their order, and the last of them if more follow. */
interface Page {
  readonly topics: readonly (ReadSoFar & { readonly topic: string; readonly key: string })[];
  readonly next: string | null;
}

export class PushReconciler {
  /** Resolves when the stored state has been reported. Never rejects. */
  readonly loaded: Promise<unknown>;
  /** The agent's registration for push at the backend: its target and its topics. */
  readonly #recipient: Promise<Recipient>;
  readonly #handle: Handle;
  readonly #rows: PushRows;
  /**
   * True in a Durable Object, whose *lazy* engine lists only the topics that it has loaded. So only `renew` can tell that a subscription is
   * not needed.
   */
  readonly #isLazy: boolean;
  /** Only a lazy engine has one. Any other lists all its topics, the most important first. */
  readonly #eviction: SubscriptionEviction | undefined;
  readonly #connection: Connection;
  readonly #events: EventHub;
  readonly #closed = new AbortController();
  /** Aborts when the topics may have changed. `undefined` until `#run` runs. */
  #changed: AbortController | undefined;
  /** Settles when the recipient is free for the next action. */
  #free: Promise<unknown>;
  #reported = OFF;

  constructor(handle: Handle, transport: CoreTransport, events: EventHub, lazy: Host["lazy"]) {
    const { connection } = transport;
    const rows = new PushRows(handle.database());
    this.#handle = handle;
    this.#rows = rows;
    this.#isLazy = lazy !== undefined;
    this.#eviction = lazy && new SubscriptionEviction(handle, rows, lazy.onError);
    this.#connection = connection;
    this.#events = events;
    this.#recipient = rows.recipient().then((stored) => {
      const recipient = new Recipient(stored, {
        store: rows.store,
        rounds: rows.rounds,
        instance: () => transport.routerInstance,
        call: (rpc, value) => this.#call(rpc, value),
        now: () => Date.now() + connection.clockOffsetMs,
        onDropped: (error) => this.#report(true, error),
      });
      this.#report(recipient.isEnabled, recipient.problem);
      if (stored !== undefined) void this.#run();
      return recipient;
    });
    // A row that cannot be read fails the calls for push, and nothing else.
    this.loaded = this.#free = this.#recipient.catch(events.log.onFailure("reading the push settings"));
    events.topicsChanged = () => this.#changed?.abort();
    void events.ended.promise.then(() => {
      this.#closed.abort();
      this.#changed?.abort();
    });
  }

  /** Returns the key that a browser's subscription must be bound to. */
  async serverKey(): Promise<Uint8Array> {
    return this.#call(GET_KEY, {}).catch((thrown: unknown) => Promise.reject(pushError(thrown)));
  }

  /** Returns the stored target, and whether the deployment has dropped it. */
  async target(): Promise<{ target: Target | undefined; isGone: boolean }> {
    const { target, problem } = await this.#recipient;
    return { target, isGone: problem?.code === "target-gone" };
  }

  /** Enables pushes to `target`, or disables them. After a failure that may pass, the background goes on trying. */
  async choose(target: Target | null): Promise<void> {
    try {
      const problem = await this.#update((recipient) =>
        target === null ? recipient.disable() : recipient.enable(target),
      );
      if (problem !== undefined) throw problem;
    } finally {
      if (this.#changed === undefined) void this.#run();
      else this.#changed.abort();
    }
  }

  /** Call it before the endpoint leaves. Resolves when the subscriptions are current or an attempt has failed: with `false` if push was never used. */
  async flush(): Promise<boolean> {
    await this.loaded;
    if (this.#changed === undefined) return false;
    await this.#update().catch((thrown: unknown) => this.#logUnreported(thrown));
    return true;
  }

  /** See `Recipient.round`. An update comes first, because it is what notices that the backend was restored. */
  async round(): Promise<number> {
    await this.flush();
    return (await this.#recipient).round;
  }

  /**
   * One page of a *sweep*, a Durable Object's periodic check of all its topics; see `../sweep.ts`.
   *
   * Makes the subscriptions between the topic `after` and the end of a page match that page, and returns it. No other update runs
   * meanwhile, so a topic that is newer than the page cannot lose its subscription.
   */
  async renew<Read extends Page>(after: string, readPage: () => Promise<Read>): Promise<Read> {
    let page: Read | undefined;
    await this.#update(undefined, async () => {
      page = await readPage();
      // At the deployment's limit, the end of the list gets no subscriptions.
      const listed = newestFirst(page.topics).map(({ topic, key }): TopicWithKey => [topic, key]);
      const last = page.next ?? undefined;
      const covers = (topic: string): boolean => topic > after && topic <= (last ?? topic);
      return { listed, covers, stored: await this.#rows.between(after, last) };
    });
    // A deployment that refuses the webhook can still be swept.
    return page ?? readPage();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed;
    for (let failures = 0; !signal.aborted; ) {
      const changed = (this.#changed = new AbortController());
      const pause = this.#connection.nextPause();
      try {
        await this.#update();
        failures = 0;
        await sleep(RENEW_MS, changed.signal);
        await sleep(GAP_MS, signal);
      } catch (thrown) {
        this.#logUnreported(thrown);
        failures += 1;
        await pause(delayAfter(failures, RETRY_MS_MAX), signal);
      }
    }
  }

  #logUnreported(thrown: unknown): void {
    if (!hasCode(thrown, ...REPORTED_CODES))
      this.#connection.log.failed("updating push subscriptions", fromCore(thrown));
  }

  /** Runs `change` and an update, after all earlier ones. The update sees the engine's topics, and `more`. */
  #update(
    change?: (recipient: Recipient) => Promise<void>,
    more?: () => Promise<TopicListing>,
  ): Promise<ConclaveError | undefined> {
    const result = this.#free.then(async () => {
      const recipient = await this.#recipient;
      await change?.(recipient);
      let own: TopicWithKey[] = [];
      const readListing = async (target: Target): Promise<TopicListing> => {
        const others = await more?.();
        own = await this.#listed(target);
        const stored = others?.stored ?? (this.#isLazy ? new Map() : await this.#rows.between());
        const covers = others?.covers ?? (() => !this.#isLazy);
        return { listed: [...new Map([...own, ...(others?.listed ?? [])])], covers, stored };
      };
      let problem = await this.#send(recipient, readListing);
      if (this.#eviction !== undefined && problem?.code === "resource-exhausted") {
        const replace = async (stored: Rounds) =>
          !(await this.#send(recipient, async () => ({ listed: own, covers: () => false, stored })));
        await this.#eviction.makeRoom(
          own.map(([topic]) => topic),
          replace,
        );
        problem = recipient.problem;
      }
      if (problem && own.length === 0 && recipient.target) own = await this.#listed(recipient.target);
      // A topic that cannot have a subscription is left to the sweep. Otherwise its conversation would never be evicted.
      if (this.#isLazy) await this.#handle.subscribed(own.map(([topic]) => topic));
      this.#report(recipient.isEnabled, problem);
      return problem;
    });
    this.#free = settlementOf(result);
    return result;
  }

  #send(recipient: Recipient, readListing: ReadListing): Promise<ConclaveError | undefined> {
    return recipient.update(readListing).catch((thrown: unknown) => {
      // A failure of the store has an event of its own.
      if (hasCode(thrown, ...REPORTED_CODES)) this.#report(true, thrown);
      throw thrown;
    });
  }

  async #listed(target: Target): Promise<TopicWithKey[]> {
    const wantsInvitations = target.kind === "browser" && target.requests;
    const lines = await this.#handle.push_topics(target.kind === "webhook", wantsInvitations);
    return lines.map((line) => line.split(" ") as unknown as TopicWithKey);
  }

  #report(isEnabled: boolean, problem: ConclaveError | undefined): void {
    const event: PushStateEvent = problem
      ? { kind: "push", state: "failed", code: problem.code, detail: problem.message }
      : { ...OFF, state: isEnabled ? "on" : "off" };
    const isSame = event.state === this.#reported.state && event.detail === this.#reported.detail;
    if (!isSame && !this.#closed.signal.aborted) this.#events.progress((this.#reported = event));
  }

  #call<Request, Response>(rpc: Rpc<Request, Response>, value: NoInfer<Request>): Promise<Response> {
    return callPush(this.#connection, this.#closed.signal, rpc, value);
  }
}
