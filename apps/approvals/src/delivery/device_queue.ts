/**
 * A device that is away must not hold up its user's other devices. So each has its own queue of requests, outcomes and replies. This class
 * posts what waits in one, as far as the device has room. One instance makes one attempt. Start at `DeviceQueue.post`.
 */
import { type AgentAddress, ConclaveError, type Content } from "@conclave/client";
import type { Device } from "@conclave/client/app";
import type { Directory, ExtendedEndpoint, Fields, PostWriter } from "@conclave/client/extension";
import { scan } from "../tables/table.js";
import type { OutboxStore } from "./outbox_store.js";
import {
  contentFor,
  INDEX,
  isExpired,
  type Kind,
  KINDS,
  type OutboxEntry,
  type Payer,
  queueOf,
  type StatementPayload,
  withoutDevice,
  withPost,
} from "./rules/entry.js";
import type { ApprovalLimits } from "./rules/limits.js";
import type { DeviceResult } from "./rules/mailbox.js";
import { failureReason, refusesMessage, type WaitReason } from "./rules/wait.js";
import { type DeviceFacts, obstacleTo } from "./rules/window.js";

/** How long a post may wait for the deployment. Only the first one in a conversation needs it. */
const POST_LIMIT = {
  ms: 15_000,
  late: () => new ConclaveError("network-unavailable", "the deployment does not answer", { retryable: true }),
};

/** A daily quota for the bytes that each *payer* causes: the user or agent that a post is charged to. */
export interface Budget {
  allows(payer: Payer, kind: Kind): boolean;
  /** Counts a post that is stored. */
  charge(payer: Payer, kind: Kind, content: Content): void;
}

/** An approval's post for one device, with the fields by which the log names it. */
export interface StatementPost {
  readonly content: Content;
  readonly ids: Fields;
}

/** Makes the post of a request or an outcome. Returns `undefined` for a request that has ended. */
export type StatementSource = (
  entry: OutboxEntry & { readonly payload: StatementPayload },
  device: AgentAddress,
  payer: Payer,
) => Promise<StatementPost | undefined>;

/** What the outbox and its stages need. */
export interface OutboxParts {
  readonly endpoint: ExtendedEndpoint;
  readonly directory: Directory;
  readonly writer: PostWriter;
  readonly limits: ApprovalLimits;
  /** Only a Durable Object has one. */
  readonly budget: Budget | undefined;
  readonly statements: StatementSource;
  /** Gets what the app should know: a user whom no request reaches, or a reply that can never be sent. */
  report(error: unknown, ids: Fields): void;
}

/** The device of one attempt. */
export interface Target {
  /** The name of the *mailbox*, the outbox's record for this device's user or agent. */
  readonly box: string;
  readonly device: AgentAddress;
  readonly state: Device["state"];
  /** Whether the device has just confirmed a post, and so is online. */
  readonly isPresent: boolean;
  /** The most posts of this attempt. */
  readonly batch: number;
}

export interface QueueResult extends DeviceResult {
  /** Whether the batch has ended while the device could take more. */
  readonly hasMore: boolean;
  /** A failure that no retry will mend. */
  readonly error?: unknown;
}

export class DeviceQueue {
  readonly #endpoint: ExtendedEndpoint;
  readonly #store: OutboxStore;
  readonly #parts: OutboxParts;
  readonly #target: Target;
  /** What decides how much room the device has. It is read when the first entry needs it. */
  #facts: DeviceFacts | undefined;
  readonly #posted: Kind[] = [];
  /** The obstacle of the most urgent entry that is left. */
  #wait: WaitReason | undefined;
  #error: unknown;

  constructor(parts: OutboxParts, store: OutboxStore, target: Target) {
    this.#endpoint = parts.endpoint;
    this.#store = store;
    this.#parts = parts;
    this.#target = target;
  }

  /** @throws if the store fails. */
  async post(): Promise<QueueResult> {
    const { box, device, state, isPresent, batch } = this.#target;
    try {
      const { done: isEmpty } = await scan(this.#endpoint, INDEX.queue(box, device)).next();
      for (const kind of isEmpty ? [] : KINDS) await this.#postAll(kind);
    } catch (thrown) {
      this.#endpoint.log.failed("posting from the outbox", thrown, { conversation: device });
      this.#fail(thrown);
    }
    const hasMore = this.#posted.length === batch;
    const wait = hasMore ? "pending" : this.#wait;
    const isGone = (state === "retired" && wait === undefined) || (state === "idle" && wait === "away" && !isPresent);
    if (this.#wait !== undefined) await this.#keepMessages(isGone ? 0 : this.#parts.limits.messagesPerDevice);
    // An idle device gets a request only to find out whether it is there.
    const takesRequests = state !== "idle" && this.#posted.includes("request");
    const isReached = takesRequests || (isPresent && state !== "suspended" && wait !== "unreadable");
    return { device, wait, isGone, isReached, hasMore, error: this.#error };
  }

  async #postAll(kind: Kind): Promise<void> {
    const { box, device, state, batch } = this.#target;
    for await (const entry of this.#store.entriesIn(queueOf(box, device, kind))) {
      const payer = entry.waiting[device];
      if (payer === undefined) continue;
      if (state === "retired" || isExpired(entry, await this.#endpoint.checkedNow())) {
        await this.#store.change(entry, (stored) => withoutDevice(stored, device));
        continue;
      }
      if (this.#posted.length === batch) return;
      const obstacle = await this.#obstacleTo(kind, state);
      const isAffordable = this.#parts.budget?.allows(payer, kind) ?? true;
      if (obstacle === undefined && isAffordable) await this.#postOne(entry, payer);
      else this.#wait ??= obstacle ?? "budget";
      // One payer's entries do not hold up another's.
      if (obstacle !== undefined) return;
    }
  }

  async #obstacleTo(kind: Kind, state: DeviceFacts["state"]): Promise<WaitReason | undefined> {
    const endpoint = this.#endpoint;
    const { device, isPresent } = this.#target;
    if (this.#facts === undefined) {
      // A Durable Object knows the posts of a conversation only when it has loaded it, which this call does.
      const needsState = kind === "request" || endpoint.conversationCache !== undefined;
      const readState = needsState
        ? await endpoint.clock.withDeadline(POST_LIMIT, undefined, (signal) => endpoint.readState(device, signal))
        : undefined;
      const own = endpoint.state.posts.filter(
        ({ address, author }) => address === device && author === endpoint.address,
      );
      this.#facts = { state, isPresent, readState, unfinished: own.length };
    }
    const unfinished = this.#facts.unfinished + this.#posted.length;
    const obstacle = obstacleTo(kind, { ...this.#facts, unfinished }, endpoint.limits.unfinishedPosts);
    if (obstacle === "blocked") this.#fail(new ConclaveError("blocked", `${device} is blocked`));
    return obstacle;
  }

  /** Each step is idempotent, so a later attempt completes it after a crash. */
  async #postOne(entry: OutboxEntry, payer: Payer): Promise<void> {
    const endpoint = this.#endpoint;
    const store = this.#store;
    const { device } = this.#target;
    try {
      const isPosted = (await endpoint.findSent(device, entry.key)) !== undefined || (await this.#send(entry, payer));
      if (!isPosted) return await store.change(entry, () => undefined);
    } catch (thrown) {
      if (entry.payload.kind !== "message" || !refusesMessage(thrown)) throw thrown;
      this.#parts.report(thrown, { conversation: device });
      return store.change(entry, (stored) => withoutDevice(stored, device));
    }
    await store.change(entry, (stored) => withPost(stored, device));
  }

  /** Returns `false` if no device needs the entry any more. */
  async #send(entry: OutboxEntry, payer: Payer): Promise<boolean> {
    const endpoint = this.#endpoint;
    const { device } = this.#target;
    const { key, payload } = entry;
    const post =
      payload.kind === "message"
        ? { content: contentFor(payload, device, await endpoint.checkedNow()), ids: { message: key } }
        : await this.#parts.statements({ ...entry, payload }, device, payer);
    if (post === undefined) return false;
    const { postId } = await endpoint.clock.withDeadline(POST_LIMIT, undefined, (signal) =>
      this.#parts.writer.writeOnce(device, key, post.content, signal),
    );
    endpoint.log.debug(`${payload.kind} posted`, { ...post.ids, conversation: device, post: postId });
    this.#parts.budget?.charge(payer, payload.kind, post.content);
    this.#posted.push(payload.kind);
    return true;
  }

  /** Drops all but the latest messages, which bounds what a device that never returns costs. */
  async #keepMessages(count: number): Promise<void> {
    const endpoint = this.#endpoint;
    const { box, device } = this.#target;
    const names = [];
    for await (const { target } of scan(endpoint, queueOf(box, device, "message"))) names.push(target);
    for (const name of names.slice(0, Math.max(names.length - count, 0))) {
      const entry = await this.#store.entries.find(name);
      if (entry === undefined) continue;
      await this.#store.change(entry, (stored) => withoutDevice(stored, device));
      endpoint.log.debug("message left out", { conversation: device });
    }
  }

  #fail(thrown: unknown): void {
    const reason = failureReason(thrown);
    // A failure has a retry, so it counts for more than an obstacle that waits for an event.
    this.#wait = reason;
    if (reason !== "network" && reason !== "away") this.#error = thrown;
  }
}
