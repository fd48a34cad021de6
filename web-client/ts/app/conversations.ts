/**
 * The public functions `conversation` and `conversations`, which return the view of one conversation and the list of
 * all conversations. A *view* provides what a chat page needs beyond raw posts: rows with statuses, an unread count and
 * pagination. It stays up to date in every tab and does not depend on a UI framework.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { invalidOptionsError } from "../rules/errors.js";
import type { Address } from "../rules/types.js";
import { createOptionCheck } from "../rules/util/options.js";
import type { Live } from "../views/live_value.js";
import { getList, getView } from "../views/view_cache.js";
import { parseAddress } from "../conversations/rules/address.js";
import type { ConversationsSnapshot } from "../conversations/rules/types.js";
import type { ConversationsOptions, ConversationView } from "../views/types.js";

const checkOptions = /* @__PURE__ */ createOptionCheck<ConversationsOptions>({ limit: true });

/**
 * Returns a live list of an endpoint's conversations, newest first. Conversations from strangers come after all others,
 * and `limit` applies to them separately. A subscriber receives the first 25 entries before the rest, and the
 * strangers' entries last. `load` waits for the whole list.
 *
 * Conversations are ordered by the time at which the backend received their newest post. If that time is unknown, the
 * author's timestamp is used, capped at the current time. Blocked agents are listed separately, and the current user's
 * other devices are omitted.
 *
 * @example
 * ```ts
 * conversations(endpoint).subscribe((list) => console.table(list.conversations, ["members", "unread"]));
 * ```
 */
export function conversations(endpoint: Endpoint, options: ConversationsOptions = {}): Live<ConversationsSnapshot> {
  checkOptions(options);
  const { limit = Infinity } = options;
  if (typeof limit !== "number" || !(limit >= 1)) throw invalidOptionsError("`limit` must be a number of at least 1");
  return getList(endpoint, limit);
}

/**
 * Returns the view of the conversation at `agent:NAME` or `group:NAME,NAME`. The view is empty if nobody has posted
 * yet, and opening it sends nothing. To find the address for a set of users, call {@link addressWith}. Hold on to the
 * view while you need it, because the members' devices are looked up each time it is opened.
 *
 * A conversation belongs to its members' devices. If a `group:` address lists another of the current user's devices but
 * not this one, the snapshot's `error` has the code `not-a-member`, and every action that would store something throws
 * that error. If the group consists only of other people, the code is `user-not-in-group`. Only an agent without a user
 * is added automatically to a group address that omits it.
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
  return getView(endpoint, parseAddress(address, internalsOf(endpoint).address));
}
