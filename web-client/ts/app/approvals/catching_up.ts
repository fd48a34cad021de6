/**
 * A barrier that makes the requester of an approval read its unread posts before it declares the request approved. One of them could
 * be a rejection, which overrides any approval.
 *
 * `catchingUpOf` chooses between two strategies: one for a Durable Object, which loads conversations lazily, and one for all other
 * endpoints.
 */
import { sleepOrThrow, type Endpoint, type ConversationCache, withDeadline } from "../../endpoint/index.js";
import type { Log } from "../../rules/log/log.js";
import type { AgentAddress } from "../../rules/types.js";
import { linkedController } from "../../rules/util/abort.js";
import type { PostReader } from "./post_reader.js";

/** Any addressee can keep its conversation busy, and must not hold back the others for longer. */
const WAIT_MS_MAX = 10_000;

/** The barrier of one `Reconciler` run. `wait` resolves when these devices' conversations are read, or the time is up. */
export interface Progress {
  readonly isDone: boolean;
  wait(devices: readonly AgentAddress[]): Promise<void>;
}

export interface CatchingUp {
  /** The asker has started, or is connected again. */
  begin(): void;
  forPass(): Progress;
}

export const catchingUpOf = (endpoint: Endpoint, reader: PostReader, closed: AbortSignal): CatchingUp =>
  endpoint.conversationCache
    ? forEachPass(endpoint.conversationCache, reader, endpoint.log, closed)
    : new AfterAbsence(endpoint, reader, closed);

/** A Durable Object receives nothing for an unloaded conversation, and a webhook may be lost. So every run loads and reads its own. */
function forEachPass(cache: ConversationCache, reader: PostReader, log: Log, closed: AbortSignal): CatchingUp {
  return {
    begin: () => void reader.catchUp().catch(log.onFailure("reading missed decisions")),
    forPass() {
      const progress = {
        isDone: false,
        async wait(devices: readonly AgentAddress[]): Promise<void> {
          await withDeadline(
            { ms: WAIT_MS_MAX, late: () => new DOMException("it was not read in time", "TimeoutError") },
            closed,
            (signal) =>
              Promise.all(
                devices.map((conversation) =>
                  cache.read(conversation, signal).catch(log.onFailure("loading a conversation", { conversation })),
                ),
              ),
          );
          await reader.takeLoaded((address) => devices.includes(address as AgentAddress));
          progress.isDone = true;
        },
      };
      return progress;
    },
  };
}

/** Any other endpoint reads all its conversations. So it must catch up only after a start or a reconnect. */
class AfterAbsence implements CatchingUp, Progress {
  readonly #endpoint: Endpoint;
  readonly #reader: PostReader;
  readonly #closed: AbortSignal;
  /** The latest attempt, until it is over. */
  #running: { readonly over: Promise<void>; readonly stop: AbortController } | undefined;

  constructor(endpoint: Endpoint, reader: PostReader, closed: AbortSignal) {
    this.#endpoint = endpoint;
    this.#reader = reader;
    this.#closed = closed;
  }

  get isDone(): boolean {
    return this.#running === undefined;
  }

  /** Resolves when the latest attempt is over or replaced. */
  async wait(): Promise<void> {
    await this.#running?.over;
  }

  forPass(): Progress {
    return this;
  }

  begin(): void {
    this.#running?.stop.abort();
    const stop = linkedController(this.#closed);
    const over = this.#read(stop.signal)
      // A store that fails also fails the pass that waits here.
      .catch(this.#endpoint.log.onFailure("reading missed decisions"))
      .then(() => {
        stop.abort();
        if (this.#running?.stop === stop) this.#running = undefined;
      });
    this.#running = { over, stop };
  }

  async #read(signal: AbortSignal): Promise<void> {
    await Promise.race([this.#endpoint.settled({ quietMs: 0, signal }), sleepOrThrow(WAIT_MS_MAX, signal)]);
    await this.#reader.catchUp();
  }
}
