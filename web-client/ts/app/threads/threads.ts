/**
 * Threads: what a person sees of an endpoint. A thread has rows with times and statuses, an unread count and pages, and joins the
 * devices of a user. It is right in every tab, and needs no framework.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { unwrap } from "../../rules/util/proxy.js";
import { parseAddress } from "../../rules/threads/address.js";
import { threadList } from "./list.js";
import type { Live } from "./live.js";
import { peopleOf } from "./people.js";
import { Source } from "./source.js";
import { OpenThread } from "./thread.js";
import type { Thread } from "./types.js";
import type { ThreadAddress, ThreadSummary } from "../../rules/threads/types.js";

/** How many threads without a subscriber keep their rows in memory. */
const IDLE_THREADS_MAX = 32;

interface Views {
  readonly source: Source;
  readonly list: Live<readonly ThreadSummary[] | undefined>;
  /** The least recently used first. */
  readonly open: Map<ThreadAddress, OpenThread>;
}

const byEndpoint = new WeakMap<Endpoint, Views>();

function viewsOf(given: Endpoint): Views {
  const endpoint = unwrap(given);
  let views = byEndpoint.get(endpoint);
  if (views === undefined) {
    const source = new Source(endpoint, (onChange) => peopleOf(endpoint, onChange));
    byEndpoint.set(endpoint, (views = { source, list: threadList(source), open: new Map() }));
  }
  return views;
}

/**
 * Lists an endpoint's threads, the newest first, with strangers' invitations. The snapshot is `undefined` until the store has been read.
 *
 * The first call of this function or of {@link thread} also resumes the messages that were `waiting` when the agent was last closed.
 *
 * @example
 * ```ts
 * const list = threads(endpoint);
 * list.subscribe(() => console.table(list.get(), ["address", "unread"]));
 * ```
 */
export function threads(endpoint: Endpoint): Live<readonly ThreadSummary[] | undefined> {
  return viewsOf(endpoint).list;
}

/**
 * Returns the thread with an agent, a group or a user. It is empty if nobody has written yet.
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
  const { source, open } = viewsOf(endpoint);
  const parsed = parseAddress(address, endpoint.address);
  const found = open.get(parsed) ?? new OpenThread(source, parsed);
  open.delete(parsed);
  for (const idle of [...open.values()].filter(({ isWatched }) => !isWatched).slice(0, -IDLE_THREADS_MAX))
    open.delete(idle.address);
  open.set(parsed, found);
  return found;
}
