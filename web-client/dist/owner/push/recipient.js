import { PushError } from "../../errors.js";
import { fromBase64url, toBase64url } from "../../util/base64url.js";
import { pushError, REGISTER_BROWSER, REGISTER_WEBHOOK, statusOf, UNREGISTER, UPDATE } from "./calls.js";
/** The most adds and removes in one call (PUSH-264). */
const CHANGES_MAX = 1_000;
/** The length of an epoch of the HMAC keys (PUSH-230). */
const EPOCH_MS = 30 * 86_400_000;
/** How often a running endpoint renews its recipient. A recipient lasts at least a day. */
export const RENEW_MS = 6 * 3_600_000;
/** How often one update starts again, because the backend has another recipient than the row says. */
const RESTARTS_MAX = 2;
const random = () => toBase64url(crypto.getRandomValues(new Uint8Array(32)));
/** Call one method at a time. */
export class Recipient {
  #around;
  #row;
  /** 0 at each opening, so that the first update learns whether the backend still has the recipient. */
  #renewAt = 0;
  /** How many topics the deployment is believed to take. */
  #room = Infinity;
  /** Without a stored row, draws the id and the secrets (PUSH-201). */
  constructor(stored, around) {
    this.#around = around;
    this.#row =
      stored === undefined
        ? { id: random(), secret: random(), signingKey: random(), phase: "absent", topics: [], unsure: [], epoch: 0 }
        : JSON.parse(stored);
  }
  get isEnabled() {
    return this.#row.target !== undefined;
  }
  /** The lasting problem, if there is one. */
  get problem() {
    const { problem } = this.#row;
    return problem && new PushError(problem.code, problem.message);
  }
  /** Stores the wish for pushes to `target`. {@link update} tells the backend. */
  async enable(target) {
    const { phase, problem, target: before } = this.#row;
    const isGone = problem?.code === "target-gone" && before?.url === target.url;
    const isSame = problem === undefined && JSON.stringify(before) === JSON.stringify(target);
    if (isSame || isGone) return;
    // After disabling, `Unregister` comes first (PUSH-266).
    await this.#save({ target, problem: undefined, phase: phase === "stale" ? phase : "retargeted" });
  }
  /** Stores the wish for no more pushes. {@link update} tells the backend. */
  async disable() {
    if (this.isEnabled) await this.#save({ target: undefined, problem: undefined, phase: "stale" });
  }
  /**
   * Makes the backend's recipient match the wish and the engine's topics, and renews it. Makes no call if nothing is due. Returns
   * a problem that a retry would not cure.
   *
   * @throws {@link PushError} if a retry may help, or the errors of the store.
   */
  async update() {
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
        return new PushError("limit-reached", `only ${this.#room} of ${listed.length} topics have a subscription`, {
          retryable: true,
        });
      }
    } catch (thrown) {
      if (!(thrown instanceof PushError && ["push-unavailable", "invalid-target"].includes(thrown.code))) throw thrown;
      await this.#save({ problem: { code: thrown.code, message: thrown.message } });
      return thrown;
    }
    throw new PushError("network-unavailable", "the deployment does not keep the subscriptions", { retryable: true });
  }
  async #unregister() {
    await this.#call(UNREGISTER, {}).catch((thrown) => {
      // A deployment without push has no recipient either.
      if (statusOf(thrown) !== "not-found" && pushError(thrown).code !== "push-unavailable") throw pushError(thrown);
    });
    await this.#save({ phase: "absent", topics: [], unsure: [] });
  }
  async #register(target) {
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
    await call.catch((thrown) => Promise.reject(pushError(thrown)));
    this.#renewAt = 0;
    await this.#save({ phase: "registered" });
  }
  /** Sends the differences to `listed`. Returns `false` if the recipient must be registered again first (PUSH-260). */
  async #subscribe(target, listed) {
    const epoch = Math.floor(this.#around.now() / EPOCH_MS);
    if (epoch !== this.#row.epoch)
      await this.#save({ epoch, topics: [], unsure: [...this.#row.topics, ...this.#row.unsure] });
    for (;;) {
      const keys = new Map(listed.slice(0, this.#room).map((line) => line.split(" ")));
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
  async #change(adds, removes) {
    const added = adds.map(([topic]) => topic);
    const changed = new Set([...added, ...removes]);
    const others = (topics) => topics.filter((topic) => !changed.has(topic));
    const before = this.#row;
    const [topics, unsure] = [others(before.topics), others(before.unsure)];
    if (changed.size > 0) await this.#save({ topics, unsure: [...unsure, ...changed] });
    const subscriptions = adds.map(([topic, key]) => ({
      topic: fromBase64url(topic),
      // The key is the same in the previous, the current and the next epoch.
      ...(key !== undefined && { epochBase: before.epoch - 1, keys: Array(3).fill(fromBase64url(key)) }),
    }));
    let answer;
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
    return answer.topicCount;
  }
  /** A webhook may work again, but a browser's dead subscription never does: only `enablePush` can replace it. */
  async #onDropped({ kind }) {
    const problem = {
      code: "target-gone",
      message: "the deployment has dropped this target: it was dead, or not renewed in time",
    };
    await this.#save({ phase: "absent", topics: [], unsure: [], problem: kind === "browser" ? problem : undefined });
    if (kind === "webhook") this.#around.onDropped(new PushError(problem.code, problem.message));
  }
  #call(rpc, value) {
    return this.#around.call(rpc, {
      ...value,
      id: fromBase64url(this.#row.id),
      secret: fromBase64url(this.#row.secret),
    });
  }
  async #save(change) {
    const row = { ...this.#row, ...change };
    await this.#around.store(JSON.stringify(row));
    this.#row = row;
  }
}
