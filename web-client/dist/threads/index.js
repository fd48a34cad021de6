import { unwrap } from "../util/proxy.js";
import { parseAddress } from "./address.js";
import { threadList } from "./list.js";
import { peopleOf } from "./people.js";
import { Source } from "./source.js";
import { OpenThread } from "./thread.js";
export { ConclaveError } from "../errors.js";
/** How many threads without a subscriber keep their rows in memory. */
const IDLE_THREADS_MAX = 32;
const byEndpoint = new WeakMap();
function viewsOf(given) {
  const endpoint = unwrap(given);
  let views = byEndpoint.get(endpoint);
  if (views === undefined) {
    const source = new Source(endpoint, (onChange) => peopleOf(endpoint, onChange));
    byEndpoint.set(endpoint, (views = { source, list: threadList(source), open: new Map() }));
  }
  return views;
}
/**
 * Lists an endpoint's threads, the newest first, with strangers' requests. The snapshot is `undefined` until the store has been read.
 *
 * The first call of this function or of {@link thread} also resumes the messages that were `waiting` when the agent was last closed.
 *
 * @example
 * ```ts
 * const list = threads(endpoint);
 * list.subscribe(() => console.table(list.get(), ["address", "unread"]));
 * ```
 */
export function threads(endpoint) {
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
 * @throws {@link client!SendError SendError} `invalid-address`
 */
export function thread(endpoint, address) {
  const { source, open } = viewsOf(endpoint);
  const parsed = parseAddress(address, endpoint.address);
  const found = open.get(parsed) ?? new OpenThread(source, parsed);
  open.delete(parsed);
  for (const idle of [...open.values()].filter(({ isWatched }) => !isWatched).slice(0, -IDLE_THREADS_MAX))
    open.delete(idle.address);
  open.set(parsed, found);
  return found;
}
