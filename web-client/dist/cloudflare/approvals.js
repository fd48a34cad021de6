/**
 * Follows an object's approvals during one opening, and hands each result to the app (decision 0068).
 *
 * The notes list the approvals that need an opening. Nobody waits for a decision: its post wakes the object, and an alarm does the rest.
 */
import { Asker } from "../approvals/asker.js";
import { readDecision } from "../approvals/format.js";
import { LedgerEntry } from "../approvals/ledger.js";
import { storeRequest } from "../approvals/request.js";
import { resultOf } from "../approvals/result.js";
import { readContent } from "../content/read.js";
import { abortable } from "../util/abort.js";
import { Deferred } from "../util/deferred.js";
import { limited } from "./responder.js";
const FOLLOWED = "approvals/followed/";
const HANDLED = "approvals/handled/";
/** The longest time between two looks for new devices. Each look keeps the object awake for ten seconds. */
const LOOK_MS_MAX = 900_000;
/** The shortest and the longest wait after the app has failed. In between, it is a quarter of the result's age. */
const RETRY_MS = { first: 10_000, longest: 86_400_000 };
export class ObjectApprovals {
  #endpoint;
  #handlers;
  #followed = new Map();
  #ended = new Deferred();
  constructor(endpoint, handlers) {
    this.#endpoint = endpoint;
    this.#handlers = handlers;
  }
  /** Follows the approvals that earlier openings have left. */
  static async resume(endpoint, handlers) {
    const approvals = new ObjectApprovals(endpoint, handlers);
    for (const [key] of await endpoint.notes.list(FOLLOWED))
      await approvals.#follow(new LedgerEntry(endpoint, key.slice(FOLLOWED.length)));
    return approvals;
  }
  /** Resolves when the request is stored, and recorded for the devices that can be found now. */
  async request(to, options) {
    const [entry] = await storeRequest(this.#endpoint, to, options);
    // Before anything is posted. After a reset in between, the caller has got an error, and nobody was asked.
    await this.#endpoint.notes.put(FOLLOWED + entry.id, true);
    await abortable((await this.#follow(entry)).passed(), options.signal);
  }
  /** Takes a hello or a decision, which are not for `onMessage`. Returns `false` for any other message. */
  async take({ author, content }, asksForApprovals) {
    const { note } = readContent(content);
    if (note?.kind === "hello") await Asker.of(this.#endpoint).knock(author);
    return note !== undefined || (asksForApprovals && readDecision(content) !== undefined);
  }
  /** Hands the results that are due to the app, one at a time. */
  async handleAll() {
    this.#ended = new Deferred();
    for (const [id, followed] of this.#followed) {
      if (followed.phase.kind === "ended" && followed.phase.dueAt <= Date.now()) await this.#handle(id, followed);
      if (followed.phase.kind === "handled" && followed.follower.isOver) {
        this.#followed.delete(id);
        await this.#endpoint.notes.delete(FOLLOWED + id);
      }
    }
  }
  /** Resolves when an approval has ended since the last `handleAll` began. */
  arrival() {
    return this.#ended.promise;
  }
  /** When the next opening is needed if no post arrives, in milliseconds since the epoch. */
  get dueAt() {
    let dueAt = Infinity;
    for (const { follower, phase } of this.#followed.values()) {
      if (phase.kind === "ended") dueAt = Math.min(dueAt, phase.dueAt);
      if (phase.kind === "open" || !follower.isOver)
        dueAt = Math.min(dueAt, Date.now() + follower.dueInMs(LOOK_MS_MAX));
    }
    return dueAt;
  }
  async #follow(entry) {
    const [stored, isHandled] = await Promise.all([entry.load(), this.#endpoint.notes.get(HANDLED + entry.id)]);
    const follower = Asker.of(this.#endpoint).follow(entry, stored);
    if (this.#followed.has(entry.id)) return follower;
    const followed = { follower, phase: { kind: isHandled ? "handled" : "open" } };
    this.#followed.set(entry.id, followed);
    if (!isHandled) void this.#await(followed);
    return follower;
  }
  /** Reports the first failure of an opening. The follower tries again by itself. */
  async #await(followed) {
    for (let failures = 0; !followed.follower.isStopped; failures++) {
      try {
        await followed.follower.ended();
        followed.phase = { kind: "ended", dueAt: Date.now() };
        return this.#ended.resolve();
      } catch (error) {
        if (failures === 0 && !followed.follower.isStopped) this.#handlers.onError(error);
      }
    }
  }
  async #handle(id, followed) {
    const { follower } = followed;
    const result = resultOf(this.#endpoint, follower.entry, follower.stored);
    try {
      await limited("onApproval", async (signal) => {
        const reply = await abortable(Promise.resolve(this.#handlers.onApproval(result)), signal);
        // A device that cannot get the reply must not make the app act again.
        for (const error of reply === undefined ? [] : await follower.reply(reply, signal))
          this.#handlers.onError(error);
      });
      await this.#endpoint.notes.put(HANDLED + id, true);
      followed.phase = { kind: "handled" };
    } catch (error) {
      const waitMs = (this.#endpoint.now() - (follower.stored.choice?.at ?? 0)) / 4;
      followed.phase = {
        kind: "ended",
        dueAt: Date.now() + Math.min(Math.max(waitMs, RETRY_MS.first), RETRY_MS.longest),
      };
      this.#handlers.onError(error);
    }
  }
}
