/**
 * A reconciliation loop that keeps the agent's push subscriptions at the deployment in sync with the engine's topics,
 * and reports their state. The topics change with the agent's conversations, and subscriptions expire. Start reading at
 * `#run`.
 *
 * The loop runs when the topics change and when a renewal is due, and retries failures with exponential backoff.
 * `recipient.ts` computes and sends the differences.
 */
import { whenSettled } from "../../rules/util/when_settled.js";
import type { Rpc } from "../../backend/calls.js";
import { deserializeError } from "../../wasm/core_errors.js";
import type { EndpointHandle } from "../../conclave_web_client.js";
import { GROUP_CHOICE_PREFIX } from "../../rules/conversation_keys.js";
import { type ConclaveError, hasCode } from "../../rules/errors.js";
import type { PushStateEvent } from "../../rules/events.js";
import { groupsIn, groupStates, type StoredGroupChoice } from "../../rules/group_states.js";
import { newestFirst } from "../../rules/object/push_subscription_priority.js";
import type { TopicReadState } from "../../rules/object/missed_message_sweep.js";
import type { StorageHost } from "../../hosts/host.js";
import { sleep } from "../../time/timer.js";
import type { Connection } from "../../backend/transport/connection.js";
import { backoffDelayMs } from "../../backend/transport/retry.js";
import type { CoreTransport } from "../wasm_core_transport.js";
import type { EventHub } from "../event_hub.js";
import { ValueRowStore } from "../key_value_row_store.js";
import { callPush, GET_KEY, pushError } from "./rpc.js";
import { SubscriptionEviction } from "./subscription_eviction.js";
import { type TopicLister, PushRecipient, RENEW_MS } from "./recipient.js";
import { PushRowStore } from "./push_row_store.js";
import type { PushTarget } from "./rules/recipient_state.js";
import type { TopicListing, TopicGenerations, TopicWithKey } from "./rules/topic_listing.js";

/**
 * The minimum interval between background updates, so that a flood of invitations is batched into few calls and writes.
 */
const UPDATE_INTERVAL_MS = 250;

/** The maximum delay before a failed update is retried. */
const RETRY_MS_MAX = 60_000;
/** The error codes of failed updates that are reported as a `push` event. */
const REPORTED_CODES = ["network-unavailable", "unauthenticated", "credential-failed", "resource-exhausted"] as const;

const OFF: PushStateEvent = { kind: "push", state: "off", code: null, detail: null };

/** A page of stored topics in key order. If more follow, `next` is the last topic of the page. */
interface TopicPage {
  readonly topics: readonly (TopicReadState & { readonly topic: string; readonly key: string })[];
  readonly next: string | null;
}

export class PushReconciler {
  /** Resolves once the stored push state has been loaded and reported. Never rejects. */
  readonly loaded: Promise<unknown>;
  /** The agent's push registration at the backend: its target and its topics. */
  readonly #recipient: Promise<PushRecipient>;
  readonly #handle: EndpointHandle;
  readonly #rows: PushRowStore;
  /**
   * Whether the engine loads conversations on demand, as in a Durable Object. Such an engine lists only the topics that
   * it has loaded, so an ordinary update cannot tell that a subscription is no longer needed.
   */
  readonly #isLazy: boolean;
  /**
   * Evicts subscriptions at the deployment's limit. Only needed for an engine that loads conversations on demand; other
   * engines list all their topics in order of importance.
   */
  readonly #eviction: SubscriptionEviction | undefined;
  readonly #connection: Connection;
  readonly #events: EventHub;
  readonly #closed = new AbortController();
  /** Aborted to wake the loop when the topics may have changed. `undefined` until `#run` has started. */
  #changed: AbortController | undefined;
  /** The tail of the queue of updates, which settles when the recipient is free for the next one. */
  #queueTail: Promise<unknown>;
  #reported = OFF;

  constructor(handle: EndpointHandle, transport: CoreTransport, events: EventHub, lazy: StorageHost["lazy"]) {
    const { connection } = transport;
    const rows = new PushRowStore(handle.database());
    this.#handle = handle;
    this.#rows = rows;
    this.#isLazy = lazy !== undefined;
    this.#eviction = lazy && new SubscriptionEviction(handle, rows, lazy.onError);
    this.#connection = connection;
    this.#events = events;
    this.#recipient = rows.recipient().then((stored) => {
      const recipient = new PushRecipient(stored, {
        store: rows.store,
        readGenerations: rows.rounds,
        routerInstance: () => transport.routerInstance,
        call: (rpc, value) => this.#call(rpc, value),
        now: () => Date.now() + connection.clockOffsetMs,
        onDropped: (error) => this.#reportState(true, error),
      });
      this.#reportState(recipient.isEnabled, recipient.persistentError);
      if (stored !== undefined) void this.#run();
      return recipient;
    });
    // If the stored push settings cannot be read, only push calls fail and the rest of the endpoint keeps working.
    this.loaded = this.#queueTail = this.#recipient.catch(events.log.failureHandler("reading the push settings"));
    events.topicsChanged = () => this.#changed?.abort();
    void events.ended.promise.then(() => {
      this.#closed.abort();
      this.#changed?.abort();
    });
  }

  /** Returns the deployment's Web Push public key, to which a browser's subscription must be bound. */
  async serverKey(): Promise<Uint8Array> {
    return this.#call(GET_KEY, {}).catch((thrown: unknown) => Promise.reject(pushError(thrown)));
  }

  /** Returns the stored target, and whether the deployment has dropped it. */
  async target(): Promise<{ target: PushTarget | undefined; isGone: boolean }> {
    const { target, persistentError } = await this.#recipient;
    return { target, isGone: persistentError?.code === "target-gone" };
  }

  /**
   * Enables pushes to `target`, or disables them if it is `null`. After a transient failure, the update is retried in
   * the background.
   */
  async setTarget(target: PushTarget | null): Promise<void> {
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

  /**
   * Brings the push subscriptions up to date, and should be called before the endpoint shuts down. Resolves with `true`
   * once they are current or an attempt has failed, or with `false` if push has never been used.
   */
  async flush(): Promise<boolean> {
    await this.loaded;
    if (this.#changed === undefined) return false;
    await this.#update().catch((thrown: unknown) => this.#logUnreported(thrown));
    return true;
  }

  /**
   * Returns the subscriptions' generation counter; see `PushRecipient.subscriptionGeneration`. Runs an update first,
   * because that is what detects a restore of the backend.
   */
  async currentGeneration(): Promise<number> {
    await this.flush();
    return (await this.#recipient).subscriptionGeneration;
  }

  /**
   * Reconciles the subscriptions for one page of a *sweep*, a Durable Object's periodic check of all its topics; see
   * `../missed_message_sweep.ts`.
   *
   * Reads a page, makes the subscriptions between the topic `after` and the end of the page match it, and returns the
   * page. No other update runs in the meantime, so a topic created after the page was read cannot lose its
   * subscription.
   */
  async reconcileTopicPage<Read extends TopicPage>(after: string, readPage: () => Promise<Read>): Promise<Read> {
    let page: Read | undefined;
    await this.#update(undefined, async () => {
      page = await readPage();
      // List the most recently used topics first, because at the deployment's limit the end of the list gets no
      // subscriptions.
      const listed = newestFirst(page.topics).map(({ topic, key }): TopicWithKey => [topic, key]);
      const last = page.next ?? undefined;
      const covers = (topic: string): boolean => topic > after && topic <= (last ?? topic);
      return { listed, covers, stored: await this.#rows.subscriptionsBetween(after, last) };
    });
    // The update does not read the page if the deployment has rejected the webhook, but the sweep must still proceed.
    return page ?? readPage();
  }

  /** Removes the subscriptions to the topics of deleted conversations, without waiting for the next sweep. */
  async unsubscribe(topics: readonly string[]): Promise<void> {
    await this.#update(undefined, async () => ({
      listed: [],
      covers: (topic) => topics.includes(topic),
      stored: await this.#rows.rounds(topics),
    }));
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed;
    for (let failures = 0; !signal.aborted; ) {
      const changed = (this.#changed = new AbortController());
      const pause = this.#connection.createRetryDelay();
      try {
        await this.#update();
        failures = 0;
        await sleep(RENEW_MS, changed.signal);
        await sleep(UPDATE_INTERVAL_MS, signal);
      } catch (thrown) {
        this.#logUnreported(thrown);
        failures += 1;
        await pause(backoffDelayMs(failures, RETRY_MS_MAX), signal);
      }
    }
  }

  #logUnreported(thrown: unknown): void {
    if (!hasCode(thrown, ...REPORTED_CODES))
      this.#connection.log.logFailure("updating push subscriptions", deserializeError(thrown));
  }

  /**
   * Queues an update behind all earlier ones, running `change` just before it. The update considers the engine's topics
   * plus any that `more` lists.
   */
  #update(
    change?: (recipient: PushRecipient) => Promise<void>,
    more?: () => Promise<TopicListing>,
  ): Promise<ConclaveError | undefined> {
    const result = this.#queueTail.then(async () => {
      const recipient = await this.#recipient;
      await change?.(recipient);
      let own: TopicWithKey[] = [];
      const readListing = async (target: PushTarget): Promise<TopicListing> => {
        const others = await more?.();
        own = await this.#listTopics(target);
        const stored = others?.stored ?? (this.#isLazy ? new Map() : await this.#rows.subscriptionsBetween());
        const covers = others?.covers ?? (() => !this.#isLazy);
        return { listed: [...new Map([...own, ...(others?.listed ?? [])])], covers, stored };
      };
      let problem = await this.#updateRecipient(recipient, readListing);
      if (this.#eviction !== undefined && problem?.code === "resource-exhausted") {
        const replace = async (stored: TopicGenerations) =>
          !(await this.#updateRecipient(recipient, async () => ({ listed: own, covers: () => false, stored })));
        await this.#eviction.evictForTopics(
          own.map(([topic]) => topic),
          replace,
        );
        problem = recipient.persistentError;
      }
      if (problem && own.length === 0 && recipient.target) own = await this.#listTopics(recipient.target);
      // Tell the engine that every topic is subscribed to, even where subscribing failed, or those conversations would
      // never be evicted from memory. The periodic check of all topics (the sweep) finds their new envelopes instead.
      if (this.#isLazy) await this.#handle.mark_push_subscribed(own.map(([topic]) => topic));
      this.#reportState(recipient.isEnabled, problem);
      return problem;
    });
    this.#queueTail = whenSettled(result);
    return result;
  }

  #updateRecipient(recipient: PushRecipient, readListing: TopicLister): Promise<ConclaveError | undefined> {
    return recipient.update(readListing).catch((thrown: unknown) => {
      // Store failures are not reported here, because they have an event of their own.
      if (hasCode(thrown, ...REPORTED_CODES)) this.#reportState(true, thrown);
      throw thrown;
    });
  }

  async #listTopics(target: PushTarget): Promise<TopicWithKey[]> {
    const wantsInvitations = target.kind === "browser" && target.requests;
    const isProgram = target.kind === "webhook";
    const values = new ValueRowStore(this.#handle.database());
    const groups = groupStates(isProgram ? [] : await values.listAll<StoredGroupChoice>(GROUP_CHOICE_PREFIX));
    const hidden = groupsIn(groups, "hidden");
    const lines = await this.#handle.push_topics(isProgram, wantsInvitations, hidden, groupsIn(groups, "unmuted"));
    return lines.map((line) => line.split(" ") as unknown as TopicWithKey);
  }

  #reportState(isEnabled: boolean, problem: ConclaveError | undefined): void {
    const event: PushStateEvent = problem
      ? { kind: "push", state: "failed", code: problem.code, detail: problem.message }
      : { ...OFF, state: isEnabled ? "on" : "off" };
    const isSame = event.state === this.#reported.state && event.detail === this.#reported.detail;
    if (!isSame && !this.#closed.signal.aborted) this.#events.onEvent((this.#reported = event));
  }

  #call<Request, Response>(rpc: Rpc<Request, Response>, value: NoInfer<Request>): Promise<Response> {
    return callPush(this.#connection, this.#closed.signal, rpc, value);
  }
}
