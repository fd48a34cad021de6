/**
 * Follows an object's approvals during one opening, and hands each result to the app (decision 0068).
 *
 * Stored values list the approvals that need an opening. Nobody waits for a decision: its post wakes the object, and an alarm does the rest.
 */
import { Asker } from "../approvals/asker.js";
import type { Follower } from "../approvals/follower.js";
import { LedgerEntry } from "../approvals/ledger.js";
import { type ApprovalOptions, storeRequest } from "../approvals/request.js";
import { type ApprovalResult, resultOf } from "../approvals/result.js";
import type { Endpoint } from "../../endpoint/index.js";
import type { AgentAddress, UserAddress } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { limited } from "../serve/limited.js";
import type { Reply } from "../serve/reply.js";

const FOLLOWED = "approvals/followed/";
const HANDLED = "approvals/handled/";

/** The longest time between two looks for new devices. Each look keeps the object awake for ten seconds. */
const LOOK_MS_MAX = 900_000;

/** The shortest and the longest wait after the app has failed. In between, it is a quarter of the result's age. */
const RETRY_MS = { first: 10_000, longest: 86_400_000 };

export interface ApprovalHandlers {
  onApproval(result: ApprovalResult): Reply | Promise<Reply>;
  onError(error: unknown): void;
}

interface Followed {
  readonly follower: Follower;
  /** `ended` has a result that the app has not handled. It is handed over from `dueAt` on. */
  phase: { readonly kind: "open" | "handled" } | { readonly kind: "ended"; readonly dueAt: number };
}

export class ObjectApprovals {
  readonly #endpoint: Endpoint;
  readonly #handlers: ApprovalHandlers;
  readonly #followed = new Map<string, Followed>();
  #ended = new Deferred();

  private constructor(endpoint: Endpoint, handlers: ApprovalHandlers) {
    this.#endpoint = endpoint;
    this.#handlers = handlers;
  }

  /** Follows the approvals that earlier openings have left. */
  static async resume(endpoint: Endpoint, handlers: ApprovalHandlers): Promise<ObjectApprovals> {
    const approvals = new ObjectApprovals(endpoint, handlers);
    for (const [key] of await endpoint.values.list(FOLLOWED))
      await approvals.#follow(new LedgerEntry(endpoint, key.slice(FOLLOWED.length)));
    return approvals;
  }

  /** Resolves when the request is stored, and recorded for the devices that can be found now. */
  async request(to: AgentAddress | UserAddress, options: ApprovalOptions): Promise<void> {
    const [entry] = await storeRequest(this.#endpoint, to, options);
    // Before anything is posted. After a reset in between, the caller has got an error, and nobody was asked.
    await this.#endpoint.values.put(FOLLOWED + entry.id, true);
    await abortable((await this.#follow(entry)).passed(), options.signal);
  }

  /** Hands the results that are due to the app, one at a time. */
  async handleAll(): Promise<void> {
    this.#ended = new Deferred();
    for (const [id, followed] of this.#followed) {
      if (followed.phase.kind === "ended" && followed.phase.dueAt <= Date.now()) await this.#handle(id, followed);
      if (followed.phase.kind === "handled" && followed.follower.isOver) {
        this.#followed.delete(id);
        await this.#endpoint.values.delete(FOLLOWED + id);
      }
    }
  }

  /** Resolves when an approval has ended since the last `handleAll` began. */
  arrival(): Promise<void> {
    return this.#ended.promise;
  }

  /** When the next opening is needed if no post arrives, in milliseconds since the epoch. */
  get dueAt(): number {
    let dueAt = Infinity;
    for (const { follower, phase } of this.#followed.values()) {
      if (phase.kind === "ended") dueAt = Math.min(dueAt, phase.dueAt);
      if (phase.kind === "open" || !follower.isOver)
        dueAt = Math.min(dueAt, Date.now() + follower.dueInMs(LOOK_MS_MAX));
    }
    return dueAt;
  }

  async #follow(entry: LedgerEntry): Promise<Follower> {
    const [stored, isHandled] = await Promise.all([entry.load(), this.#endpoint.values.get(HANDLED + entry.id)]);
    const follower = Asker.of(this.#endpoint).follow(entry, stored);
    if (this.#followed.has(entry.id)) return follower;
    const followed: Followed = { follower, phase: { kind: isHandled ? "handled" : "open" } };
    this.#followed.set(entry.id, followed);
    if (!isHandled) void this.#await(followed);
    return follower;
  }

  /** Reports the first failure of an opening. The follower tries again by itself. */
  async #await(followed: Followed): Promise<void> {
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

  async #handle(id: string, followed: Followed): Promise<void> {
    const { follower } = followed;
    const result = resultOf(this.#endpoint, follower.entry, follower.stored) as ApprovalResult;
    try {
      await limited("onApproval", async (signal) => {
        const reply = await this.#handlers.onApproval(result);
        // A device that cannot get the reply must not make the app act again.
        for (const error of reply === undefined ? [] : await follower.reply(reply, signal))
          this.#handlers.onError(error);
      });
      await this.#endpoint.values.put(HANDLED + id, true);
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
