/**
 * The public functions `threads` and `thread`, with an LRU cache of the open threads.
 *
 * A *thread* is a chat as a person sees it. It has rows with times and statuses, an unread count and pages, and follows its
 * members across their devices. It stays current in every tab, and needs no framework.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { invalidOptions } from "../../rules/errors.js";
import { optionCheck } from "../../rules/util/options.js";
import { Reader } from "../messages/reader.js";
import { Transfers } from "../messages/transfers.js";
import { parseAddress } from "../../rules/threads/address.js";
import { threadList } from "./list.js";
import type { Live } from "./live.js";
import { peopleOf } from "./people.js";
import { Redelivery } from "./redelivery.js";
import { Source } from "./source.js";
import { OpenThread } from "./thread.js";
import type { Thread, ThreadsOptions } from "./types.js";
import type { ThreadAddress, ThreadSummary, ThreadTarget } from "../../rules/threads/types.js";

/** How many threads without a subscriber keep their rows in memory. */
const IDLE_THREADS_MAX = 32;

const LISTS_MAX = 8;

const checkOptions = /* @__PURE__ */ optionCheck<ThreadsOptions>({ limit: true });

type ThreadList = Live<readonly ThreadSummary[] | undefined>;

/** One endpoint's threads. */
class Threads {
  /** By their limits, the least recently used first. */
  readonly #lists = new Map<number, ThreadList>();
  readonly #source: Source;
  /** The least recently used first. */
  readonly #open = new Map<ThreadAddress, OpenThread>();

  constructor(endpoint: Endpoint) {
    this.#source = new Source(endpoint, (onChange) => peopleOf(endpoint, onChange));
    endpoint.part(Reader).follow();
    endpoint.part(Transfers);
    if (!endpoint.state.connection.isReadOnly) endpoint.part(Redelivery);
  }

  /** Lets `Endpoint.settled` and `close` wait for the messages that are on their way into conversations. */
  async flush(): Promise<void> {
    // A post that has arrived may need an answer.
    await this.#source.untilRead();
    await this.#source.unsent.flush();
  }

  /** A list with a new limit begins with the last one's snapshot, so a page that asks for more does not flash. */
  list(limit: number): ThreadList {
    const last = [...this.#lists.values()].at(-1)?.get();
    const list = this.#lists.get(limit) ?? threadList(this.#source, limit, last?.slice(0, limit));
    this.#lists.delete(limit);
    for (const unused of [...this.#lists.keys()].slice(0, -LISTS_MAX)) this.#lists.delete(unused);
    this.#lists.set(limit, list);
    return list;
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
 * A subscriber to a long list gets its first 25 threads before the others.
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
export function threads(endpoint: Endpoint, options: ThreadsOptions = {}): Live<readonly ThreadSummary[] | undefined> {
  checkOptions(options);
  const { limit = Infinity } = options;
  if (typeof limit !== "number" || !(limit >= 1)) throw invalidOptions("`limit` is not a number of at least 1");
  return endpoint.part(Threads).list(limit);
}

/**
 * Returns the thread with some members about a subject, or at an address. It is empty if nobody has written yet.
 *
 * A message is signed once, and becomes one post for each active device of each member. If a user has never opened the app, it is sent
 * after that user's first visit, while this endpoint is open. A message that none of a user's devices has certified also goes to a
 * device that is found within 30 days.
 *
 * On a user's later device, subscribing to a thread whose old messages may be missing asks the members for them.
 *
 * @example
 * ```ts
 * const deal = thread(endpoint, { with: ["user:ben", "user:cem"], subject: "deal-17" });
 * deal.subscribe(() => console.table(deal.get().rows, ["from", "text", "status"]));
 * await deal.send("Hello");
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-address`
 */
export function thread(endpoint: Endpoint, target: ThreadAddress | ThreadTarget): Thread {
  return endpoint.part(Threads).open(parseAddress(target, endpoint.address, endpoint.user));
}
