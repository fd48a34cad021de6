/**
 * The backend sends pushes to a *recipient*: a target, such as a webhook, and the topics that it subscribes to (PUSH, section 5). This
 * keeps the agent's recipient up to date, although any call may fail halfway. Start at `Recipient.update`.
 *
 * Every change is stored before the call that makes it. So after a crash or a lost answer, the next update knows what the backend
 * may have, and can also remove it. Each subscription has a row of its own, so an update costs only as much as the topics that it sees.
 */
import type { Rpc } from "../../backend/calls.js";
import { ConclaveError, type ErrorCode } from "../../rules/errors.js";
import { fromBase64url, toBase64url } from "../../rules/util/base64url.js";
import { DAY_MS, HOUR_MS } from "../../rules/util/time.js";
import { limitDelayOf } from "../../backend/transport/details.js";
import { unexpectedEnd } from "../../backend/transport/status.js";
import { pushError, REGISTER_BROWSER, REGISTER_WEBHOOK, statusOf, UNREGISTER, UPDATE } from "./calls.js";

/** The most adds and removes in one call (PUSH-264). */
const CHANGES_MAX = 1_000;

/** The length of an epoch of the HMAC keys (PUSH-230). */
const EPOCH_MS = 30 * DAY_MS;

/** How often a running endpoint renews its recipient. A recipient lasts at least a day. */
export const RENEW_MS = 6 * HOUR_MS;

/** How often one update starts again, because the backend has another recipient than the row says. */
const RESTARTS_MAX = 2;

/** Where pushes go. Bytes are in base64url. */
export type Target =
  | { readonly kind: "webhook"; readonly url: string; readonly signingKey?: string | undefined }
  | {
      readonly kind: "browser";
      /** The scope of the service worker that has the subscription. */
      readonly scope: string;
      readonly url: string;
      readonly p256dh: string;
      readonly auth: string;
      readonly title: string;
      readonly navigate: string;
      /** Whether a stranger's invitation also causes a push. */
      readonly requests: boolean;
    };

/** The stored row, as JSON. Bytes are in base64url. */
interface Row {
  readonly id: string;
  readonly secret: string;
  /** For a webhook without a key of its own. */
  readonly signingKey: string;
  /** `undefined` while push is disabled. */
  readonly target?: Target | undefined;
  /** What the backend has. `stale` must be unregistered first, and `retargeted` needs `Register` but keeps its topics. */
  readonly phase: "absent" | "retargeted" | "registered" | "stale";
  /** A generation counter. It rises with each new recipient, epoch of the keys and Router instance, and all subscriptions are made again. */
  readonly round: number;
  /** The number of the period of `EPOCH_MS` for which the HMAC keys were last sent. */
  readonly epoch: number;
  /** The id of the backend (the protocol's *Router*) at the last update. It changes when the backend is restored from a backup. */
  readonly instance?: string | undefined;
  /** The first round of the backend's recipient. The backend has the topics that were subscribed to since then. */
  readonly firstRound: number;
  /** The number of those topics. */
  readonly count: number;
  /** The topics of the calls that had no answer. Whatever their rows say, the backend may have them or not. */
  readonly unsure: readonly string[];
  /** Lasts until the app enables push again. Each code but `target-gone` also stops the updates (PUSH-262). */
  readonly problem?: { readonly code: ErrorCode; readonly message: string } | undefined;
}

const newRow = (): Row => ({
  id: random(),
  secret: random(),
  signingKey: random(),
  phase: "absent",
  round: 0,
  epoch: 0,
  firstRound: 0,
  count: 0,
  unsure: [],
});

/** The round in which each topic was last subscribed to. */
export type Rounds = ReadonlyMap<string, number>;

/** A topic and its HMAC key, in base64url. */
export type TopicWithKey = readonly [topic: string, key: string | undefined];

/** The topics that one update sees. */
export interface View {
  /** Those that should have a subscription, the most important first. */
  readonly listed: readonly TopicWithKey[];
  /** Whether a topic would be listed if it should have a subscription. Only such a topic loses one by not being listed. */
  covers(topic: string): boolean;
  /** The stored subscriptions that the view covers. */
  readonly stored: Rounds;
}

/** Returns the view of a target's topics. */
export type ReadView = (target: Target) => Promise<View>;

/** What a {@link Recipient} uses. */
export interface Dependencies {
  /** Writes the row and the rounds of some topics in one commit. `undefined` deletes a topic's row. */
  store(row: string, rounds: readonly (readonly [topic: string, round: number | undefined])[]): Promise<void>;
  rounds(topics: readonly string[]): Promise<Rounds>;
  /** The Router's instance; `undefined` until the endpoint has been online. */
  instance(): string | undefined;
  call<Request, Response>(rpc: Rpc<Request, Response>, value: NoInfer<Request>): Promise<Response>;
  /** The deployment's time, in milliseconds since the epoch. */
  now(): number;
  /** Called when the backend has dropped a webhook, which is then registered again. */
  onDropped(error: ConclaveError): void;
}

const random = (): string => toBase64url(crypto.getRandomValues(new Uint8Array(32)));

const allowsAnybody = (target: Target | undefined): boolean => target?.kind === "webhook" || target?.requests === true;

/** Call one method at a time. */
export class Recipient {
  readonly #deps: Dependencies;
  #row: Row;
  /** 0 at each opening, so that the first update learns whether the backend still has the recipient. */
  #renewAt = 0;
  /** How many topics the deployment is believed to take. */
  #capacity = Infinity;

  /** Without a stored row, draws the id and the secrets (PUSH-201). */
  constructor(stored: string | undefined, deps: Dependencies) {
    this.#deps = deps;
    this.#row = stored === undefined ? newRow() : JSON.parse(stored);
  }

  /** It changes whenever all subscriptions must be made again. */
  get round(): number {
    return this.#row.round;
  }

  get isEnabled(): boolean {
    return this.#row.target !== undefined;
  }

  get target(): Target | undefined {
    return this.#row.target;
  }

  /** The lasting problem, if there is one. */
  get problem(): ConclaveError | undefined {
    const { problem } = this.#row;
    return problem && new ConclaveError(problem.code, problem.message);
  }

  /** Stores that pushes should go to `target`. {@link update} tells the backend. */
  async enable(target: Target): Promise<void> {
    const { phase, problem, target: before } = this.#row;
    const isGone = problem?.code === "target-gone" && before?.url === target.url;
    const isSame = problem === undefined && JSON.stringify(before) === JSON.stringify(target);
    if (isSame || isGone) return;
    // The invitation topic may have been subscribed to without the key of its allowlist, so that anybody could wake the browser.
    const round = this.#row.round + Number(allowsAnybody(before) && !allowsAnybody(target));
    // After disabling, `Unregister` comes first (PUSH-266).
    await this.#save({ target, round, problem: undefined, phase: phase === "stale" ? phase : "retargeted" });
  }

  /** Stores that pushes should end. {@link update} tells the backend. */
  async disable(): Promise<void> {
    if (this.isEnabled) await this.#save({ target: undefined, problem: undefined, phase: "stale" });
  }

  /**
   * Makes the backend's recipient match the stored target and the topics that `readView` returns, and renews it. Makes no call if
   * nothing is due. Returns a problem that a retry would not cure.
   *
   * @throws {@link ConclaveError} if a retry may help, or the errors of the store.
   */
  async update(readView: ReadView): Promise<ConclaveError | undefined> {
    try {
      for (let restarts = 0; restarts <= RESTARTS_MAX; restarts += 1) {
        if (this.#row.phase === "stale") await this.#unregister();
        const { target, phase, problem } = this.#row;
        if (target === undefined || (problem !== undefined && problem.code !== "target-gone")) return this.problem;
        if (phase !== "registered") await this.#register(target);
        await this.#beginRoundIfDue();
        const lacking = await this.#subscribe(target, await readView(target));
        if (lacking === 0) return this.problem;
        if (lacking === "again") continue;
        const message = `only ${this.#row.count} of ${this.#row.count + lacking} topics have a subscription`;
        return new ConclaveError("resource-exhausted", message, { retryable: true });
      }
    } catch (thrown) {
      if (!(thrown instanceof ConclaveError && ["unimplemented", "invalid-argument"].includes(thrown.code)))
        throw thrown;
      await this.#save({ problem: { code: thrown.code, message: thrown.message } });
      return thrown;
    }
    throw new ConclaveError("network-unavailable", "the deployment does not keep the subscriptions", {
      retryable: true,
    });
  }

  async #unregister(): Promise<void> {
    await this.#call(UNREGISTER, {}).catch((thrown: unknown) => {
      // A deployment without push has no recipient either.
      if (statusOf(thrown) !== "not-found" && pushError(thrown).code !== "unimplemented") throw pushError(thrown);
    });
    await this.#save(this.#absent());
  }

  async #register(target: Target): Promise<void> {
    const { url } = target;
    const call =
      target.kind === "webhook"
        ? this.#call(REGISTER_WEBHOOK, {
            delivery: {
              case: "http",
              value: { url, signingKey: fromBase64url(target.signingKey ?? this.#row.signingKey) },
            },
          })
        : this.#call(REGISTER_BROWSER, {
            endpoint: url,
            p256dh: fromBase64url(target.p256dh),
            auth: fromBase64url(target.auth),
            title: target.title,
            navigate: target.navigate,
          });
    await call.catch((thrown: unknown) => Promise.reject(pushError(thrown)));
    this.#renewAt = 0;
    await this.#save({ phase: "registered" });
  }

  /** A Router that was restored may have forgotten which topics to watch. */
  async #beginRoundIfDue(): Promise<void> {
    const before = this.#row;
    const epoch = Math.floor(this.#deps.now() / EPOCH_MS);
    const instance = this.#deps.instance() ?? before.instance;
    const isDue = epoch !== before.epoch || instance !== (before.instance ?? instance);
    if (isDue || instance !== before.instance)
      await this.#save({ epoch, instance, round: before.round + Number(isDue) });
  }

  /**
   * Sends the differences to a view. Returns how many listed topics have found no room, or `again` if the recipient must be
   * registered again first (PUSH-260).
   */
  async #subscribe(target: Target, { listed, covers, stored }: View): Promise<number | "again"> {
    const names = new Set(listed.map(([topic]) => topic));
    const seenUnsure = () => this.#row.unsure.filter((topic) => names.has(topic) || covers(topic));
    const unread = [...names, ...seenUnsure()].filter((topic) => !stored.has(topic));
    const rounds = new Map([...stored, ...(await this.#deps.rounds(unread))]);
    for (;;) {
      const unsure = new Set(seenUnsure());
      const subscribed = [...rounds.keys()].filter((topic) => this.#isCounted(rounds, topic)).length;
      const unseen = this.#row.count - subscribed;
      const keys = new Map(listed.slice(0, Math.max(this.#capacity - unseen, 0)));
      const removes = [...new Set([...unsure, ...rounds.keys()])]
        .filter((topic) => !keys.has(topic))
        .slice(0, CHANGES_MAX);
      const adds = [...keys]
        .filter(([topic]) => unsure.has(topic) || rounds.get(topic) !== this.#row.round)
        .slice(0, CHANGES_MAX - removes.length);
      if (adds.length + removes.length === 0 && this.#deps.now() < this.#renewAt) return listed.length - keys.size;
      const count = await this.#change(adds, removes, rounds);
      if (count === "full") {
        // The deployment does not publish its limit, so search for it. The list begins with the most important topics.
        this.#capacity = unseen + Math.floor((keys.size + (keys.size > subscribed ? subscribed : 0)) / 2);
      } else if (count === "dropped") {
        await this.#onDropped(target);
        return "again";
      } else if (this.#row.unsure.length === 0 && count !== this.#row.count) {
        // A restored backend may also have the topic of an agent that is blocked by now, and no call lists the topics.
        await this.#save({ phase: "stale" });
        return "again";
      }
    }
  }

  #isCounted(rounds: Rounds, topic: string): boolean {
    return (rounds.get(topic) ?? -1) >= this.#row.firstRound;
  }

  /** Makes one call of `UpdateSubscriptions`, and keeps `rounds` current. Returns the number of topics that the backend has then. */
  async #change(
    adds: readonly TopicWithKey[],
    removes: readonly string[],
    rounds: Map<string, number>,
  ): Promise<number | "full" | "dropped"> {
    const before = this.#row;
    const changed = new Map([
      ...adds.map(([topic]) => [topic, before.round] as const),
      ...removes.map((topic) => [topic, undefined] as const),
    ]);
    const unsure = before.unsure.filter((topic) => !changed.has(topic));
    if (changed.size > 0) await this.#save({ unsure: [...unsure, ...changed.keys()] });
    const subscriptions = adds.map(([topic, key]) => ({
      topic: fromBase64url(topic),
      // The key is the same in the previous, the current and the next epoch.
      ...(key !== undefined && {
        hmacEpochBase: BigInt(before.epoch - 1),
        hmacKeys: Array(3).fill(fromBase64url(key)),
      }),
    }));
    let topicCount: number;
    try {
      topicCount = await this.#call(UPDATE, { adds: subscriptions, removes: removes.map(fromBase64url) });
    } catch (thrown) {
      if (statusOf(thrown) === "not-found") return "dropped";
      // A rate limit passes, so no subscription must give way to it.
      const isFull = statusOf(thrown) === "resource-exhausted" && limitDelayOf(unexpectedEnd(thrown)) === undefined;
      if (!isFull || adds.length === 0) throw pushError(thrown);
      // A refused update changes nothing (PUSH-253).
      await this.#save(before);
      return "full";
    }
    const replaced = [...changed.keys()].filter((topic) => this.#isCounted(rounds, topic)).length;
    if (changed.size > 0) await this.#save({ unsure, count: before.count - replaced + adds.length }, [...changed]);
    for (const topic of removes) rounds.delete(topic);
    for (const [topic] of adds) rounds.set(topic, before.round);
    this.#renewAt = this.#deps.now() + RENEW_MS;
    return topicCount;
  }

  /** A webhook may work again, but a browser's dead subscription never does: only a page or the service worker can replace it. */
  async #onDropped({ kind }: Target): Promise<void> {
    const problem = {
      code: "target-gone",
      message: "the deployment has dropped this target: it was dead, or not renewed in time",
    } as const;
    await this.#save({ ...this.#absent(), problem: kind === "browser" ? problem : undefined });
    if (kind === "webhook") this.#deps.onDropped(new ConclaveError(problem.code, problem.message));
  }

  #call<Request, Response>(rpc: Rpc<Request, Response>, value: NoInfer<Request>): Promise<Response> {
    return this.#deps.call(rpc, {
      ...value,
      recipientId: fromBase64url(this.#row.id),
      recipientSecret: fromBase64url(this.#row.secret),
    });
  }

  #absent(): Partial<Row> {
    const round = this.#row.round + 1;
    return { phase: "absent", round, firstRound: round, count: 0, unsure: [] };
  }

  async #save(change: Partial<Row>, rounds: Parameters<Dependencies["store"]>[1] = []): Promise<void> {
    const row = { ...this.#row, ...change };
    await this.#deps.store(JSON.stringify(row), rounds);
    this.#row = row;
  }
}
