/**
 * Keeps one endpoint's conversation lists and *views* (the objects that each show one conversation), so that a page
 * gets the same object each time it asks, without keeping every view in memory indefinitely.
 */
import { toConversationAddresses } from "../conversations/rules/address.js";
import { groupOmitsViewer } from "../conversations/rules/membership.js";
import type { ConversationsSnapshot } from "../conversations/rules/types.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { Address } from "../rules/types.js";
import { memoized } from "../rules/util/memoized.js";
import { createLiveList } from "./list.js";
import type { Live } from "./live_value.js";
import { LiveConversationView } from "./view.js";

/** The maximum number of views without a subscriber that are kept. */
const IDLE_VIEWS_MAX = 32;
const LISTS_MAX = 8;

/** An endpoint's lists by limit, and its views by address, least recently used first. */
const cacheOf = /* @__PURE__ */ memoized((_internals: object) => ({
  lists: new Map<number, Live<ConversationsSnapshot>>(),
  views: new Map<Address, LiveConversationView>(),
}));

export function getList(endpoint: Endpoint, limit: number): Live<ConversationsSnapshot> {
  const { lists } = cacheOf(internalsOf(endpoint));
  const list = lists.get(limit) ?? createLiveList(endpoint, limit, [...lists.values()].at(-1)?.get());
  lists.delete(limit);
  for (const unused of [...lists.keys()].slice(0, -LISTS_MAX)) lists.delete(unused);
  lists.set(limit, list);
  return list;
}

export function getView(endpoint: Endpoint, rawAddress: Address): LiveConversationView {
  const { views } = cacheOf(internalsOf(endpoint));
  const { address } = toConversationAddresses(rawAddress, endpoint.address);
  // A group address that omits this device may be rejected, so it must not share a view with the address that includes
  // the device.
  const key = groupOmitsViewer(rawAddress, endpoint) ? rawAddress : address;
  const view = views.get(key) ?? new LiveConversationView(endpoint, key);
  views.delete(key);
  const idle = [...views].filter(([, { isWatched }]) => !isWatched);
  for (const [unused] of idle.slice(0, -IDLE_VIEWS_MAX)) views.delete(unused);
  views.set(key, view);
  view.reopen();
  return view;
}
