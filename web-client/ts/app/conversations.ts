/**
 * A chat page needs more than posts: rows with statuses, an unread count and pages. A *view* has these for one certified conversation.
 * It stays current in every tab, and needs no framework. The public functions `conversation` and `conversations` return views and their list.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { invalidOptions } from "../rules/errors.js";
import type { Address } from "../rules/types.js";
import { optionCheck } from "../rules/util/options.js";
import type { Live } from "../conversations/live.js";
import { partsOf } from "./parts.js";
import { parseAddress } from "../conversations/rules/address.js";
import type { ConversationsSnapshot } from "../conversations/rules/types.js";
import type { ConversationsOptions, ConversationView } from "../conversations/types.js";

const checkOptions = /* @__PURE__ */ optionCheck<ConversationsOptions>({ limit: true });

/**
 * Lists an endpoint's conversations, the newest first. Those from strangers follow all others, and have a `limit` of their own.
 * A subscriber gets the first 25 lines before the rest, and the strangers' lines last. `load` waits for all.
 *
 * A conversation's position follows the time at which the backend got its newest post. If that is not known, the author's date counts,
 * but not a future one. Blocked agents are listed apart, and the own user's other devices are left out.
 *
 * @example
 * ```ts
 * conversations(endpoint).subscribe((list) => console.table(list.conversations, ["members", "unread"]));
 * ```
 */
export function conversations(endpoint: Endpoint, options: ConversationsOptions = {}): Live<ConversationsSnapshot> {
  checkOptions(options);
  const { limit = Infinity } = options;
  if (typeof limit !== "number" || !(limit >= 1)) throw invalidOptions("`limit` is not a number of at least 1");
  return partsOf(endpoint).views.list(limit);
}

/**
 * Returns the view of the conversation at `agent:NAME` or `group:NAME,NAME`. It is empty if nobody has written yet, and opening it
 * sends nothing. For users, {@link addressWith} finds the address. Keep the view while you use it, because each opening looks the
 * members' devices up.
 *
 * A conversation belongs to its members' devices. If a `group:` names another device of the own user and not this one, the snapshot's
 * `error` has the code `not-a-member`, and every action that would store something throws it. For a group of other people, the code is
 * `foreign-group`. Only an agent without a user is added to a group that omits it.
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
  return partsOf(endpoint).views.view(parseAddress(address, endpoint.address));
}
