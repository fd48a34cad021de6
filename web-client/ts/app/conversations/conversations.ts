/**
 * The public functions `conversation` and `conversations`, with an LRU cache of the open views and lists.
 *
 * A *view* is a certified conversation as a person sees it. It has rows with statuses, an unread count and pages. It stays current in
 * every tab, and needs no framework.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { addressesOf, parseAddress } from "../../rules/conversations/address.js";
import { omitsDevice } from "../../rules/conversations/membership.js";
import type { ConversationSummary } from "../../rules/conversations/types.js";
import { invalidOptions } from "../../rules/errors.js";
import type { Address } from "../../rules/types.js";
import { optionCheck } from "../../rules/util/options.js";
import { type Live, LiveValue } from "../live/live.js";
import { Lines } from "./lines.js";
import { type Services, startServices } from "./services.js";
import type { ConversationsOptions, ConversationView } from "./types.js";
import { View } from "./view.js";

/** How many views without a subscriber keep their rows in memory. */
const IDLE_VIEWS_MAX = 32;
const LISTS_MAX = 8;
/** How many lines the first snapshot of a long list has. */
const FIRST_LINES = 25;

const checkOptions = /* @__PURE__ */ optionCheck<ConversationsOptions>({ limit: true });

type Summaries = readonly ConversationSummary[] | undefined;

/** One endpoint's views and lists. */
class Views {
  readonly #services: Services;
  readonly #lines: Lines;
  /** By their limits, the least recently used first. */
  readonly #lists = new Map<number, Live<Summaries>>();
  /** The least recently used first. */
  readonly #views = new Map<Address, View>();

  constructor(endpoint: Endpoint) {
    this.#services = startServices(endpoint);
    this.#lines = new Lines(this.#services);
    // Before any list's watcher, so that a list never reads a line that is out of date.
    this.#services.changes.watch((affected) => this.#lines.invalidate(affected));
  }

  /** Lets `Endpoint.settled`, `close` and a sign-out wait for the posts that are not stored yet. */
  flush(): Promise<unknown> {
    return this.#services.unsent.idle();
  }

  list(limit: number): Live<Summaries> {
    const list = this.#lists.get(limit) ?? this.#createList(limit);
    this.#lists.delete(limit);
    for (const unused of [...this.#lists.keys()].slice(0, -LISTS_MAX)) this.#lists.delete(unused);
    this.#lists.set(limit, list);
    return list;
  }

  view(written: Address): View {
    const { endpoint } = this.#services;
    const { address } = addressesOf(written, endpoint.address);
    // A group that omits this device may be refused, so it shares no view with the group that names it.
    const key = omitsDevice(written, endpoint) ? written : address;
    const view = this.#views.get(key) ?? new View(this.#services, key);
    this.#views.delete(key);
    const idle = [...this.#views].filter(([, { isWatched }]) => !isWatched);
    for (const [unused] of idle.slice(0, -IDLE_VIEWS_MAX)) this.#views.delete(unused);
    this.#views.set(key, view);
    view.reopen();
    return view;
  }

  #createList(limit: number): Live<Summaries> {
    const { endpoint, changes, catalog } = this.#services;
    const read = async (): Promise<Summaries> => {
      const summaries: ConversationSummary[] = [];
      for await (const summary of this.#lines.read()) {
        if (summaries.push(summary) >= limit) break;
        if (summaries.length === FIRST_LINES && list.get() === undefined) list.set([...summaries]);
      }
      return summaries;
    };
    // It begins with the last list's snapshot, so a page that asks for more lines does not flash.
    const initial = [...this.#lists.values()].at(-1)?.get()?.slice(0, limit);
    const list: LiveValue<Summaries> = new LiveValue<Summaries>(
      endpoint.log,
      initial,
      read,
      (refresh) => changes.watch(refresh),
      () => catalog.refresh(),
    );
    return list;
  }
}

/**
 * Lists an endpoint's conversations, the newest first, with strangers' invitations. The snapshot is `undefined` until the store has been
 * read. A subscriber to a long list gets its first 25 lines before the others.
 *
 * A conversation's position follows the time that the author gave its newest post. If that time is missing or in the future, the time
 * at which the list first had the post is used. The list leaves out a blocked agent, and the own user's other devices.
 *
 * @example
 * ```ts
 * conversations(endpoint).subscribe((lines) => console.table(lines, ["members", "unread"]));
 * ```
 */
export function conversations(
  endpoint: Endpoint,
  options: ConversationsOptions = {},
): Live<readonly ConversationSummary[] | undefined> {
  checkOptions(options);
  const { limit = Infinity } = options;
  if (typeof limit !== "number" || !(limit >= 1)) throw invalidOptions("`limit` is not a number of at least 1");
  return endpoint.part(Views).list(limit);
}

/**
 * Returns the view of the conversation at `agent:NAME` or `group:NAME,NAME`. It is empty if nobody has written yet, and opening it
 * sends nothing. For users, {@link addressWith} finds the address. Keep the view while you use it, because each opening looks the
 * members' devices up.
 *
 * A conversation belongs to its members' devices. If a `group:` names another device of the own user and not this one, the snapshot's
 * `error` has the code `not-a-member`, and every action that would store something throws it.
 *
 * @example
 * ```ts
 * const deal = conversation(endpoint, await addressWith(endpoint, ["user:ann", "user:ben"]));
 * deal.subscribe(({ rows }) => console.table(rows, ["from", "text", "status"]));
 * await deal.load(); // a post says which rows its author has seen
 * await deal.send("Will you sell for 5 million?");
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-address`
 */
export function conversation(endpoint: Endpoint, address: Address): ConversationView {
  return endpoint.part(Views).view(parseAddress(address, endpoint.address));
}
