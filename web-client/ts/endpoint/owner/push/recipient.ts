/**
 * This agent's recipient at the backend (PUSH, section 5). Start at `Recipient.update`.
 *
 * Every change is stored before the call that makes it. So after a crash or a lost answer, the next update knows what the backend
 * may have, and can also remove it.
 */
import type { Rpc } from "../../backend/calls.js";
import { ConclaveError, type ErrorCode } from "../../../rules/errors.js";
import { fromBase64url, toBase64url } from "../../../rules/util/base64url.js";
import { DAY_MS, HOUR_MS } from "../../../rules/util/time.js";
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
  /** The topics that the backend has, with keys around `epoch`. */
  readonly topics: readonly string[];
  /** The topics that it may have. */
  readonly unsure: readonly string[];
  readonly epoch: number;
  /** Lasts until the app enables push again. Each code but `target-gone` also stops the updates (PUSH-262). */
  readonly problem?: { readonly code: ErrorCode; readonly message: string } | undefined;
}

/** What a {@link Recipient} uses. */
export interface Surroundings {
  /** Resolves when the row is on disk. */
  store(row: string): Promise<void>;
  /** See `push_topics` in `src/endpoint/push.rs`. */
  topics(isProgram: boolean, wantsInvitations: boolean): Promise<string[]>;
  call(rpc: Rpc, value: object): Promise<unknown>;
  /** The deployment's time, in milliseconds since the epoch. */
  now(): number;
  /** Called when the backend has dropped a webhook, which is then registered again. */
  onDropped(error: ConclaveError): void;
}

/** A topic and its HMAC key, in base64url. */
type Listed = [topic: string, key: string | undefined];

const random = (): string => toBase64url(crypto.getRandomValues(new Uint8Array(32)));

/** Call one method at a time. */
export class Recipient {
  readonly #around: Surroundings;
  #row: Row;
  /** 0 at each opening, so that the first update learns whether the backend still has the recipient. */
  #renewAt = 0;
  /** How many topics the deployment is believed to take. */
  #room = Infinity;

  /** Without a stored row, draws the id and the secrets (PUSH-201). */
  constructor(stored: string | undefined, around: Surroundings) {
    this.#around = around;
    this.#row =
      stored === undefined
        ? { id: random(), secret: random(), signingKey: random(), phase: "absent", topics: [], unsure: [], epoch: 0 }
        : (JSON.parse(stored) as Row);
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

  /** Stores the wish for pushes to `target`. {@link update} tells the backend. */
  async enable(target: Target): Promise<void> {
    const { phase, problem, target: before } = this.#row;
    const isGone = problem?.code === "target-gone" && before?.url === target.url;
    const isSame = problem === undefined && JSON.stringify(before) === JSON.stringify(target);
    if (isSame || isGone) return;
    // After disabling, `Unregister` comes first (PUSH-266).
    await this.#save({ target, problem: undefined, phase: phase === "stale" ? phase : "retargeted" });
  }

  /** Stores the wish for no more pushes. {@link update} tells the backend. */
  async disable(): Promise<void> {
    if (this.isEnabled) await this.#save({ target: undefined, problem: undefined, phase: "stale" });
  }

  /**
   * Makes the backend's recipient match the wish and the engine's topics, and renews it. Makes no call if nothing is due. Returns
   * a problem that a retry would not cure.
   *
   * @throws {@link ConclaveError} if a retry may help, or the errors of the store.
   */
  async update(): Promise<ConclaveError | undefined> {
    try {
      for (let restarts = 0; restarts <= RESTARTS_MAX; restarts += 1) {
        if (this.#row.phase === "stale") await this.#unregister();
        const { target, phase, problem } = this.#row;
        if (target === undefined || (problem !== undefined && problem.code !== "target-gone")) return this.problem;
        if (phase !== "registered") await this.#register(target);
        const listed = await this.#around.topics(
          target.kind === "webhook",
          target.kind === "browser" && target.requests,
        );
        if (!(await this.#subscribe(target, listed))) continue;
        if (listed.length <= this.#room) return this.problem;
        return new ConclaveError(
          "resource-exhausted",
          `only ${this.#room} of ${listed.length} topics have a subscription`,
          {
            retryable: true,
          },
        );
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
    await this.#save({ phase: "absent", topics: [], unsure: [] });
  }

  async #register(target: Target): Promise<void> {
    const { url } = target;
    const call =
      target.kind === "webhook"
        ? this.#call(REGISTER_WEBHOOK, {
            http: { url, signingKey: fromBase64url(target.signingKey ?? this.#row.signingKey) },
          })
        : this.#call(REGISTER_BROWSER, {
            ...target,
            p256dh: fromBase64url(target.p256dh),
            auth: fromBase64url(target.auth),
          });
    await call.catch((thrown: unknown) => Promise.reject(pushError(thrown)));
    this.#renewAt = 0;
    await this.#save({ phase: "registered" });
  }

  /** Sends the differences to `listed`. Returns `false` if the recipient must be registered again first (PUSH-260). */
  async #subscribe(target: Target, listed: readonly string[]): Promise<boolean> {
    const epoch = Math.floor(this.#around.now() / EPOCH_MS);
    if (epoch !== this.#row.epoch)
      await this.#save({ epoch, topics: [], unsure: [...this.#row.topics, ...this.#row.unsure] });
    for (;;) {
      const keys = new Map(listed.slice(0, this.#room).map((line) => line.split(" ") as Listed));
      const sure = new Set(this.#row.topics);
      const removes = [...sure, ...this.#row.unsure].filter((topic) => !keys.has(topic)).slice(0, CHANGES_MAX);
      const adds = [...keys].filter(([topic]) => !sure.has(topic)).slice(0, CHANGES_MAX - removes.length);
      if (adds.length + removes.length === 0 && this.#around.now() < this.#renewAt) return true;
      const count = await this.#change(adds, removes);
      if (count === "full") {
        // The deployment does not publish its limit, so search for it. The list begins with the most important topics.
        this.#room = Math.floor((keys.size + (keys.size > sure.size ? sure.size : 0)) / 2);
      } else if (count === "dropped") {
        await this.#onDropped(target);
        return false;
      } else if (this.#row.unsure.length === 0 && count !== this.#row.topics.length) {
        // A restored backend may also have the topic of an agent that is blocked by now, and no call lists the topics.
        await this.#save({ phase: "stale" });
        return false;
      }
    }
  }

  /** Makes one call of `UpdateSubscriptions`. Returns the number of topics that the backend has then. */
  async #change(adds: readonly Listed[], removes: readonly string[]): Promise<number | "full" | "dropped"> {
    const added = adds.map(([topic]) => topic);
    const changed = new Set([...added, ...removes]);
    const others = (topics: readonly string[]) => topics.filter((topic) => !changed.has(topic));
    const before = this.#row;
    const [topics, unsure] = [others(before.topics), others(before.unsure)];
    if (changed.size > 0) await this.#save({ topics, unsure: [...unsure, ...changed] });
    const subscriptions = adds.map(([topic, key]) => ({
      topic: fromBase64url(topic),
      // The key is the same in the previous, the current and the next epoch.
      ...(key !== undefined && { epochBase: before.epoch - 1, keys: Array(3).fill(fromBase64url(key)) }),
    }));
    let answer: unknown;
    try {
      answer = await this.#call(UPDATE, { adds: subscriptions, removes: removes.map(fromBase64url) });
    } catch (thrown) {
      if (statusOf(thrown) === "not-found") return "dropped";
      if (statusOf(thrown) !== "resource-exhausted" || adds.length === 0) throw pushError(thrown);
      // A refused update changes nothing (PUSH-253).
      await this.#save(before);
      return "full";
    }
    if (changed.size > 0) await this.#save({ topics: [...topics, ...added], unsure });
    this.#renewAt = this.#around.now() + RENEW_MS;
    return (answer as { topicCount: number }).topicCount;
  }

  /** A webhook may work again, but a browser's dead subscription never does: only a page or the service worker can replace it. */
  async #onDropped({ kind }: Target): Promise<void> {
    const problem = {
      code: "target-gone",
      message: "the deployment has dropped this target: it was dead, or not renewed in time",
    } as const;
    await this.#save({ phase: "absent", topics: [], unsure: [], problem: kind === "browser" ? problem : undefined });
    if (kind === "webhook") this.#around.onDropped(new ConclaveError(problem.code, problem.message));
  }

  #call(rpc: Rpc, value: object): Promise<unknown> {
    return this.#around.call(rpc, {
      ...value,
      id: fromBase64url(this.#row.id),
      secret: fromBase64url(this.#row.secret),
    });
  }

  async #save(change: Partial<Row>): Promise<void> {
    const row = { ...this.#row, ...change };
    await this.#around.store(JSON.stringify(row));
    this.#row = row;
  }
}
