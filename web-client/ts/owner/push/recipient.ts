/**
 * The backend sends pushes to a *recipient*: a target, such as a webhook, and the topics that it subscribes to (PUSH, section 5). This
 * keeps the agent's recipient up to date, although any call may fail halfway. Start at `Recipient.update`.
 *
 * Every change is stored before the call that makes it. So after a crash or a lost answer, the next update knows what the backend
 * may have, and can also remove it. Each subscription has a row of its own, so an update costs only as much as the topics that it sees.
 * `Recipient` only puts the writes and the calls in that order. The decisions are in `rules/`.
 */
import { ConclaveError } from "../../rules/errors.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { HOUR_MS } from "../../rules/util/time.js";
import { type CallRpc, RecipientClient } from "./recipient_client.js";
import { RecipientState, type Target, TARGET_GONE } from "./rules/recipient_state.js";
import { SubscriptionDiff } from "./rules/subscription_diff.js";
import type { RoundChange, Rounds, TopicListing } from "./rules/topic_listing.js";

/** How often a running endpoint renews its recipient. A recipient lasts at least a day. */
export const RENEW_MS = 6 * HOUR_MS;

/** How often one update starts again, because the backend has another recipient than the row says. */
const RESTARTS_MAX = 2;

/** Returns the listing of a target's topics. */
export type ReadListing = (target: Target) => Promise<TopicListing>;

/** What a {@link Recipient} uses. */
export interface Dependencies {
  /** Writes the row and the rounds of some topics in one commit. `undefined` deletes a topic's row. */
  store(row: string, rounds: readonly RoundChange[]): Promise<void>;
  rounds(topics: readonly string[]): Promise<Rounds>;
  /** The Router's instance; `undefined` until the endpoint has been online. */
  instance(): string | undefined;
  readonly call: CallRpc;
  /** The deployment's time, in milliseconds since the epoch. */
  now(): number;
  /** Called when the backend has dropped a webhook, which is then registered again. */
  onDropped(error: ConclaveError): void;
}

const random = (): string => toBase64url(crypto.getRandomValues(new Uint8Array(32)));

/** Call one method at a time. */
export class Recipient {
  readonly #deps: Dependencies;
  readonly #client: RecipientClient;
  #state: RecipientState;
  /** 0 at each opening, so that the first update learns whether the backend still has the recipient. */
  #renewAt = 0;
  /** How many topics the deployment is believed to take. */
  #capacity = Infinity;

  /** Without a stored row, draws the id and the secrets (PUSH-201). */
  constructor(stored: string | undefined, deps: Dependencies) {
    this.#deps = deps;
    this.#state =
      stored === undefined
        ? RecipientState.initial({ id: random(), secret: random(), signingKey: random() })
        : new RecipientState(JSON.parse(stored));
    this.#client = new RecipientClient(this.#state.row, deps.call);
  }

  /** It changes whenever all subscriptions must be made again. */
  get round(): number {
    return this.#state.row.round;
  }

  get isEnabled(): boolean {
    return this.#state.row.target !== undefined;
  }

  get target(): Target | undefined {
    return this.#state.row.target;
  }

  /** The lasting problem, if there is one. */
  get problem(): ConclaveError | undefined {
    const { problem } = this.#state.row;
    return problem && new ConclaveError(problem.code, problem.message);
  }

  /** Stores that pushes should go to `target`. {@link update} tells the backend. */
  async enable(target: Target): Promise<void> {
    await this.#save(this.#state.enabled(target));
  }

  /** Stores that pushes should end. {@link update} tells the backend. */
  async disable(): Promise<void> {
    await this.#save(this.#state.disabled());
  }

  /**
   * Makes the backend's recipient match the stored target and the topics that `readListing` returns, and renews it. Makes no call if
   * nothing is due. Returns a problem that a retry would not cure.
   *
   * @throws {@link ConclaveError} if a retry may help, or the errors of the store.
   */
  async update(readListing: ReadListing): Promise<ConclaveError | undefined> {
    try {
      for (let restarts = 0; restarts <= RESTARTS_MAX; restarts += 1) {
        if (this.#state.row.phase === "stale") await this.#unregister();
        const target = this.#state.activeTarget;
        if (target === undefined) return this.problem;
        if (this.#state.row.phase !== "registered") await this.#register(target);
        await this.#save(this.#state.observed(this.#deps.now(), this.#deps.instance()));
        const overCapacity = await this.#subscribe(target, await readListing(target));
        if (overCapacity === 0) return this.problem;
        if (overCapacity === "again") continue;
        const { count } = this.#state.row;
        const message = `only ${count} of ${count + overCapacity} topics have a subscription`;
        return new ConclaveError("resource-exhausted", message, { retryable: true });
      }
    } catch (thrown) {
      if (!(thrown instanceof ConclaveError && ["unimplemented", "invalid-argument"].includes(thrown.code)))
        throw thrown;
      await this.#save(this.#state.refused(thrown));
      return thrown;
    }
    throw new ConclaveError("network-unavailable", "the deployment does not keep the subscriptions", {
      retryable: true,
    });
  }

  async #unregister(): Promise<void> {
    await this.#client.unregister();
    await this.#save(this.#state.unregistered());
  }

  async #register(target: Target): Promise<void> {
    await this.#client.register(target);
    this.#renewAt = 0;
    await this.#save(this.#state.registered());
  }

  /**
   * Sends the differences to a listing. Returns how many listed topics have found no room, or `again` if the recipient must be
   * registered again first (PUSH-260).
   */
  async #subscribe(target: Target, listing: TopicListing): Promise<number | "again"> {
    const diff = new SubscriptionDiff(listing);
    diff.record(await this.#deps.rounds(diff.missingRounds(this.#state)));
    while (this.#state.row.phase === "registered") {
      const before = this.#state;
      const batch = diff.next(before, this.#capacity);
      const topics = new Set(batch.changes.map(([topic]) => topic));
      if (topics.size === 0 && this.#deps.now() < this.#renewAt) return batch.overCapacity;
      await this.#save(before.sending(topics));
      const answer = await this.#client.update(batch, before.row.epoch);
      if (answer === "full") {
        // A refused update changes nothing (PUSH-253).
        await this.#save(before);
        this.#capacity = batch.smallerCapacity;
      } else if (answer === "dropped") {
        await this.#save(this.#state.dropped());
        if (target.kind === "webhook") this.#deps.onDropped(new ConclaveError(TARGET_GONE.code, TARGET_GONE.message));
      } else {
        await this.#save(this.#state.acknowledged(topics, batch.growth), batch.changes);
        diff.record(batch.changes);
        this.#renewAt = this.#deps.now() + RENEW_MS;
        await this.#save(this.#state.counted(answer));
      }
    }
    return "again";
  }

  async #save(state: RecipientState, changes: readonly RoundChange[] = []): Promise<void> {
    if (state === this.#state) return;
    await this.#deps.store(JSON.stringify(state.row), changes);
    this.#state = state;
  }
}
