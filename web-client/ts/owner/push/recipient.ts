/**
 * Keeps the agent's push *recipient* up to date at the backend, even though any call may fail halfway. A recipient is a
 * target, such as a webhook, together with the topics that it subscribes to (PUSH, section 5). Start reading at
 * `PushRecipient.update`.
 *
 * Every change is persisted before the call that makes it, so after a crash or a lost response the next update knows
 * what the backend might have, and can remove it if necessary. Each subscription has its own row, so the cost of an
 * update depends only on the topics that it considers. `PushRecipient` only sequences the writes and calls; the
 * decisions are made in `rules/`.
 */
import { ConclaveError } from "../../rules/errors.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { HOUR_MS } from "../../rules/util/time.js";
import { type RpcCaller, RecipientClient } from "./recipient_client.js";
import { RecipientState, type PushTarget, TARGET_GONE } from "./rules/recipient_state.js";
import { SubscriptionDiff } from "./rules/subscription_diff.js";
import type { GenerationChange, TopicGenerations, TopicListing } from "./rules/topic_listing.js";

/**
 * The interval at which a running endpoint renews its push recipient. The backend keeps a recipient for at least a day.
 */
export const RENEW_MS = 6 * HOUR_MS;

/**
 * The maximum number of times that one update restarts because the backend's recipient differs from the stored state.
 */
const RESTARTS_MAX = 2;

/** A function that lists the topics for which `target` should receive pushes. */
export type TopicLister = (target: PushTarget) => Promise<TopicListing>;

/** The storage, network and clock that a {@link PushRecipient} depends on. */
export interface RecipientDependencies {
  /**
   * Writes the recipient's row and the given topics' rounds (generation numbers) in one commit. A round of `undefined`
   * deletes the topic's row.
   */
  store(row: string, rounds: readonly GenerationChange[]): Promise<void>;
  readGenerations(topics: readonly string[]): Promise<TopicGenerations>;
  /** Returns the id of the Router instance, or `undefined` until the endpoint has been online. */
  routerInstance(): string | undefined;
  readonly call: RpcCaller;
  /** Returns the deployment's current time, in milliseconds since the epoch. */
  now(): number;
  /** Called when the backend has dropped a webhook, which is then registered again. */
  onDropped(error: ConclaveError): void;
}

const randomKey = (): string => toBase64url(crypto.getRandomValues(new Uint8Array(32)));

/**
 * The agent's push registration: a target and its topic subscriptions, kept in sync with the backend. Calls to its
 * methods must not overlap.
 */
export class PushRecipient {
  readonly #deps: RecipientDependencies;
  readonly #client: RecipientClient;
  #state: RecipientState;
  /**
   * The time at which the next renewal is due. It starts at 0, so that the first update after opening checks that the
   * backend still has the recipient.
   */
  #renewAt = 0;
  /** The current estimate of how many topic subscriptions the deployment allows. */
  #capacity = Infinity;

  /** Restores the recipient from its stored row, or generates a random id and secrets if there is none (PUSH-201). */
  constructor(stored: string | undefined, deps: RecipientDependencies) {
    this.#deps = deps;
    this.#state =
      stored === undefined
        ? RecipientState.initial({ id: randomKey(), secret: randomKey(), signingKey: randomKey() })
        : new RecipientState(JSON.parse(stored));
    this.#client = new RecipientClient(this.#state.row, deps.call);
  }

  /** The current round, a generation counter that changes whenever all subscriptions must be recreated. */
  get subscriptionGeneration(): number {
    return this.#state.row.round;
  }

  get isEnabled(): boolean {
    return this.#state.row.target !== undefined;
  }

  get target(): PushTarget | undefined {
    return this.#state.row.target;
  }

  /** The persistent error that prevents pushes, if any. */
  get persistentError(): ConclaveError | undefined {
    const { problem } = this.#state.row;
    return problem && new ConclaveError(problem.code, problem.message);
  }

  /** Persists `target` as the destination for pushes. The backend is only informed by the next {@link update}. */
  async enable(target: PushTarget): Promise<void> {
    await this.#save(this.#state.afterEnable(target));
  }

  /** Persists that pushes are disabled. The backend is only informed by the next {@link update}. */
  async disable(): Promise<void> {
    await this.#save(this.#state.afterDisable());
  }

  /**
   * Syncs the backend's recipient with the stored target and the topics that `readListing` returns, and renews it.
   * Makes no calls if nothing is due. Returns the error, if any, that retrying would not fix.
   *
   * @throws {@link ConclaveError} if retrying may help. Store errors are also propagated.
   */
  async update(readListing: TopicLister): Promise<ConclaveError | undefined> {
    try {
      for (let restarts = 0; restarts <= RESTARTS_MAX; restarts += 1) {
        if (this.#state.row.phase === "stale") await this.#unregister();
        const target = this.#state.activeTarget;
        if (target === undefined) return this.persistentError;
        if (this.#state.row.phase !== "registered") await this.#register(target);
        await this.#save(this.#state.withTimeAndInstance(this.#deps.now(), this.#deps.routerInstance()));
        const overCapacity = await this.#subscribe(target, await readListing(target));
        if (overCapacity === 0) return this.persistentError;
        if (overCapacity === "again") continue;
        const { count } = this.#state.row;
        const message = `only ${count} of ${count + overCapacity} topics have a subscription`;
        return new ConclaveError("resource-exhausted", message, { retryable: true });
      }
    } catch (thrown) {
      if (!(thrown instanceof ConclaveError && ["unimplemented", "invalid-argument"].includes(thrown.code)))
        throw thrown;
      await this.#save(this.#state.afterRejection(thrown));
      return thrown;
    }
    throw new ConclaveError("network-unavailable", "the deployment keeps losing the push subscriptions", {
      retryable: true,
    });
  }

  async #unregister(): Promise<void> {
    await this.#client.unregister();
    await this.#save(this.#state.afterUnregister());
  }

  async #register(target: PushTarget): Promise<void> {
    await this.#client.register(target);
    this.#renewAt = 0;
    await this.#save(this.#state.afterRegister());
  }

  /**
   * Sends the changes needed to make the backend's subscriptions match `listing`. Returns the number of listed topics
   * that exceed the deployment's limit, or `again` if the recipient must first be re-registered (PUSH-260).
   */
  async #subscribe(target: PushTarget, listing: TopicListing): Promise<number | "again"> {
    const diff = new SubscriptionDiff(listing);
    diff.recordGenerations(await this.#deps.readGenerations(diff.topicsWithUnknownGeneration(this.#state)));
    while (this.#state.row.phase === "registered") {
      const before = this.#state;
      const batch = diff.nextBatch(before, this.#capacity);
      const topics = new Set(batch.changes.map(([topic]) => topic));
      if (topics.size === 0 && this.#deps.now() < this.#renewAt) return batch.overCapacity;
      await this.#save(before.withUnconfirmedTopics(topics));
      const response = await this.#client.update(batch, before.row.epoch);
      if (response === "full") {
        // Roll back the stored state, because a rejected update changes nothing at the backend (PUSH-253).
        await this.#save(before);
        this.#capacity = batch.smallerCapacity;
      } else if (response === "dropped") {
        await this.#save(this.#state.afterDroppedByBackend());
        if (target.kind === "webhook") this.#deps.onDropped(new ConclaveError(TARGET_GONE.code, TARGET_GONE.message));
      } else {
        await this.#save(this.#state.afterAcknowledgement(topics, batch.growth), batch.changes);
        diff.recordGenerations(batch.changes);
        this.#renewAt = this.#deps.now() + RENEW_MS;
        await this.#save(this.#state.withTopicCount(response));
      }
    }
    return "again";
  }

  async #save(state: RecipientState, changes: readonly GenerationChange[] = []): Promise<void> {
    if (state === this.#state) return;
    await this.#deps.store(JSON.stringify(state.row), changes);
    this.#state = state;
  }
}
