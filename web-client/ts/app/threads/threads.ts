/**
 * The public functions `threads` and `thread`, with an LRU cache of the open threads.
 *
 * A *thread* is a chat as a person sees it. It has rows with times and statuses, an unread count and pages, and merges the
 * conversations with all devices of a user. It stays current in every tab, and needs no framework.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { parseAddress } from "../../rules/threads/address.js";
import { threadList } from "./list.js";
import type { Live } from "./live.js";
import { peopleOf } from "./people.js";
import { Redelivery } from "./redelivery.js";
import { Source } from "./source.js";
import { OpenThread } from "./thread.js";
import type { Thread } from "./types.js";
import type { ThreadAddress, ThreadSummary } from "../../rules/threads/types.js";

/** How many threads without a subscriber keep their rows in memory. */
const IDLE_THREADS_MAX = 32;

/** One endpoint's threads. */
class Threads {
  readonly list: Live<readonly ThreadSummary[] | undefined>;
  readonly #source: Source;
  /** The least recently used first. */
  readonly #open = new Map<ThreadAddress, OpenThread>();

  constructor(endpoint: Endpoint) {
    this.#source = new Source(endpoint, (onChange) => peopleOf(endpoint, onChange));
    this.list = threadList(this.#source);
    if (!endpoint.state.connection.isReadOnly) endpoint.part(Redelivery);
  }

  /** Lets `Endpoint.settled` and `close` wait for the messages that are on their way into conversations. */
  flush(): Promise<void> {
    return this.#source.unsent.flush();
  }

  open(address: ThreadAddress): Thread {
    const found = this.#open.get(address) ?? new OpenThread(this.#source, address);
    this.#open.delete(address);
    for (const idle of [...this.#open.values()].filter(({ isWatched }) => !isWatched).slice(0, -IDLE_THREADS_MAX))
      this.#open.delete(idle.address);
    this.#open.set(address, found);
    return found;
  }
}

/**
 * Lists an endpoint's threads, the newest first, with strangers' invitations. The snapshot is `undefined` until the store has been read.
 *
 * The first call of this function or of {@link thread} also resumes the messages that were `waiting` when the agent was last closed.
 *
 * A thread's position in the list follows the time that the author gave its newest message. If that time is missing or in the future,
 * the time at which this device first saw the message is used. Marking a thread as read never moves it.
 *
 * @example
 * ```ts
 * const list = threads(endpoint);
 * list.subscribe(() => console.table(list.get(), ["address", "unread"]));
 * ```
 */
export function threads(endpoint: Endpoint): Live<readonly ThreadSummary[] | undefined> {
  return endpoint.part(Threads).list;
}

/**
 * Returns the thread with an agent, a group or a user. It is empty if nobody has written yet.
 *
 * A message to a user becomes one post for each of that user's active devices, and nothing proves that two devices got the same
 * text. If the user has never opened the app, the message stays `waiting`. It is sent after that user's first visit, while this
 * endpoint is open. A message that no device has certified also goes to a device that is found within 30 days.
 *
 * Your user's other devices get a copy of each message, unless it goes to a group.
 *
 * @example
 * ```ts
 * const dana = thread(endpoint, "user:dana@example.org");
 * dana.subscribe(() => console.table(dana.get().rows, ["from", "text", "status"]));
 * await dana.send("Hello");
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-address`
 */
export function thread(endpoint: Endpoint, address: ThreadAddress): Thread {
  return endpoint.part(Threads).open(parseAddress(address, endpoint.address));
}
