/**
 * Obtains and stores a *checkpoint* as soon as a post is certified: the Registry's timestamp over the post's
 * signatures, with each member's state. A member who is retired afterwards can then no longer cast doubt on the post
 * (decision 0098). No post waits for this. Start at `#run`.
 */
import type { Connection } from "../../backend/transport/connection.js";
import { backoffDelayMs } from "../../backend/transport/retry.js";
import { CallFailure } from "../../backend/transport/status.js";
import type { EndpointHandle } from "../../conclave_web_client.js";
import { ConclaveError, hasCode } from "../../rules/errors.js";
import type { Address } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { Semaphore } from "../../rules/util/semaphore.js";
import { sleep, withDeadline } from "../../time/timer.js";
import { deserializeError } from "../../wasm/core_errors.js";
import type { EventHub } from "../event_hub.js";
import { fetchCheckpoint } from "../registry_timestamps.js";
import { deleteCheckpoints, readCheckpoints, readWatermarks, storeCheckpoint } from "./checkpoint_rows.js";
import type { CheckpointBacklog } from "./rules/backlog.js";

/** The pause after each call that nothing waits for, so that a busy conversation shares one among many posts. */
const PAUSE_MS = 1_000;
const RETRY_MS_MAX = 60_000;
/** How long a closing endpoint waits for the checkpoints of its last posts. */
const CLOSING_MS_MAX = 2_000;
/** The number of watermarks that one transaction reads. */
const WATERMARKS_MAX = 256;
/** The number of posts whose checkpoints one call to `lines` reads and verifies. */
const PAGE_POSTS = 100;

/** Converts a failed call to an error whose code says whether it is routine. */
function toCheckpointError(cause: unknown): unknown {
  if (!(cause instanceof CallFailure)) return cause;
  if (cause.status.isFromServer && cause.status.code === "unimplemented")
    return new ConclaveError("unimplemented", "the deployment signs no checkpoints: upgrade its backend", { cause });
  return new ConclaveError("network-unavailable", cause.message, { retryable: true, cause });
}

export class Checkpointer {
  readonly #handle: EndpointHandle;
  readonly #connection: Connection;
  readonly #events: EventHub;
  readonly #backlog: CheckpointBacklog;
  readonly #signal: AbortSignal;
  readonly #turn = new Semaphore(1);
  /** The state of the background work. It is `unsupported` if the backend is too old to sign checkpoints. */
  #state: "idle" | "running" | "unsupported" = "idle";

  /** Starts the background work, which ends when `signal` aborts. */
  constructor(handle: EndpointHandle, connection: Connection, events: EventHub, signal: AbortSignal) {
    this.#handle = handle;
    this.#connection = connection;
    this.#events = events;
    this.#backlog = events.checkpoints;
    this.#signal = signal;
    events.checkpointsDue = () => void (this.#state === "idle" && this.#run());
    events.checkpointsDue();
  }

  /**
   * Resolves once a conversation's first `posts` posts have checkpoints. It does not pause between calls.
   *
   * @throws the error of the first call that fails.
   */
  async catchUp(address: Address, posts: number, signal: AbortSignal | undefined): Promise<void> {
    while (await abortable(this.#requestNext(address, posts), signal));
  }

  /** Makes a last attempt for the posts that have just been certified, because the store may stay closed for months. */
  async flush(): Promise<void> {
    if (this.#state !== "running") return;
    const requestAll = async (signal: AbortSignal): Promise<void> => {
      for (const address of this.#backlog.recent) await abortable(this.#requestNext(address), signal);
    };
    await withDeadline({ ms: CLOSING_MS_MAX }, undefined, requestAll).catch(this.#logFailure);
  }

  /**
   * Returns a page of the checkpoints for the posts from the position `from` up to but excluding `end`, and the
   * position at which the next page starts. A line that no longer verifies is left out, because it would invalidate
   * the whole export. That can happen if the Registry's key rotation was undone by a restore.
   */
  async lines(address: Address, from: number, end: number): Promise<{ lines: string[]; next: number }> {
    const pageEnd = Math.min(end, from + PAGE_POSTS);
    const stored = await readCheckpoints(this.#handle.database(), address, from, pageEnd);
    const lines = stored.map(({ line }) => line).filter((line) => this.#handle.is_trusted_timestamp(line));
    return { lines, next: Math.max(pageEnd, stored.at(-1)?.end ?? 0) };
  }

  /** Deletes a conversation's checkpoints, and discards the one that is being requested. */
  forget(address: Address): Promise<void> {
    this.#backlog.forget(address);
    return deleteCheckpoints(this.#handle.database(), address);
  }

  /** Serves the conversations in turn, for as long as any is waiting and the endpoint is online. */
  async #run(): Promise<void> {
    for (let failures = 0; !this.#signal.aborted && this.#events.isOnline; ) {
      const address = this.#backlog.next;
      if (address === undefined) break;
      this.#state = "running";
      const retryDelay = this.#connection.createRetryDelay();
      try {
        const hasCalled = await this.#requestNext(address);
        failures = 0;
        this.#backlog.endTurn(address);
        if (hasCalled) await sleep(PAUSE_MS, this.#signal);
      } catch (thrown) {
        const error = deserializeError(thrown);
        this.#logFailure(error);
        if (hasCode(error, "unimplemented")) {
          this.#state = "unsupported";
          return;
        }
        // Retrying a damaged conversation would make all others wait for its backoff.
        if (hasCode(error, "corrupt")) this.#backlog.forget(address);
        this.#backlog.endTurn(address);
        await sleep(PAUSE_MS, this.#signal);
        await retryDelay(backoffDelayMs((failures += 1), RETRY_MS_MAX), this.#signal);
      }
    }
    this.#state = "idle";
  }

  /**
   * Requests and stores a conversation's next checkpoint, unless its first `posts` posts or all of them have one.
   * Resolves with whether it did.
   */
  #requestNext(address: Address, posts?: number): Promise<boolean> {
    const backlog = this.#backlog;
    const progress = backlog.progressOf(address);
    if (posts !== undefined && (progress.watermark ?? 0) >= posts) return Promise.resolve(false);
    return this.#turn.run(this.#signal, async () => {
      if (progress.watermark === undefined) await this.#readWatermarks(address);
      const from = progress.watermark ?? 0;
      const wanted = posts ?? progress.posts;
      if (from >= wanted || !backlog.isCurrent(address, progress)) return false;
      const request = await this.#handle.plan_checkpoint(address, from, Math.max(progress.posts, wanted));
      if (request === null) {
        backlog.forget(address);
        return false;
      }
      const context = { connection: this.#connection, handle: this.#handle, signal: this.#signal };
      const line = await fetchCheckpoint(context, request).catch((cause: unknown) =>
        Promise.reject(toCheckpointError(cause)),
      );
      if (!backlog.isCurrent(address, progress)) return false;
      await storeCheckpoint(this.#handle.database(), address, { from, end: request.end, line });
      if (backlog.isCurrent(address, progress)) backlog.onWatermark(address, request.end);
      return true;
    });
  }

  /** Reads a conversation's watermark, and those of the next ones in line, because opening a store queues them all. */
  async #readWatermarks(first: Address): Promise<void> {
    const backlog = this.#backlog;
    const addresses = [...new Set([first, ...backlog.unread(WATERMARKS_MAX)])];
    const progresses = addresses.map((address) => ({ address, progress: backlog.progressOf(address) }));
    const watermarks = await readWatermarks(this.#handle.database(), addresses);
    for (const [index, { address, progress }] of progresses.entries())
      if (backlog.isCurrent(address, progress)) backlog.onWatermark(address, watermarks[index] ?? 0);
  }

  readonly #logFailure = (error: unknown): void => {
    if (!this.#signal.aborted) this.#events.log.logFailure("obtaining a checkpoint", deserializeError(error));
  };
}
