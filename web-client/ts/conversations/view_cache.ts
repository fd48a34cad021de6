/**
 * An LRU cache of one endpoint's conversation lists and *views* (the objects that each show one conversation). A page
 * requests the same view repeatedly, and should neither read the store each time nor keep every view in memory
 * indefinitely. This file also forwards the endpoint's events to the caches that the views and lists share.
 */
import type { EndpointEvent } from "../rules/events.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { SHOWN_LOG_PREFIX } from "../rules/conversation_keys.js";
import { type AddressFilter, MATCH_ALL, matchAddress } from "./change_notifier.js";
import { SummaryCache } from "./summary_cache.js";
import { LiveConversationList } from "./list.js";
import { toConversationAddresses } from "./rules/address.js";
import { groupOmitsViewer } from "./rules/membership.js";
import type { BlockedConversation } from "./rules/types.js";
import { conversationValueKey } from "./rules/conversation_key.js";
import type { ViewServices } from "./view_services.js";
import { LiveConversationView } from "./view.js";
import { internalsOf } from "../endpoint/internals.js";

/** The maximum number of views without a subscriber that keep their rows in memory. */
const IDLE_VIEWS_MAX = 32;
const LISTS_MAX = 8;

/** Returns the conversations whose part of `Endpoint.state` is changed by `event`, or `undefined` if there are none. */
function affectedConversations(event: EndpointEvent): AddressFilter | undefined {
  switch (event.kind) {
    case "post":
    case "preview":
    case "quota":
    case "recovery":
    case "stall":
      return matchAddress(event.address);
    case "connection":
      return event.reason === "retired" ? MATCH_ALL : undefined;
    case "missed":
      return MATCH_ALL;
    default:
      return undefined;
  }
}

export class ViewCache {
  readonly #services: ViewServices;
  readonly #summaryCache: SummaryCache;
  /** The cached conversation lists, keyed by limit, least recently used first. */
  readonly #lists = new Map<number, LiveConversationList>();
  /** The cached views, least recently used first. */
  readonly #views = new Map<Address, LiveConversationView>();
  /**
   * The cached `blocked` field that all conversation lists share. Valid until the list of blocked agents is reloaded,
   * or a change affects one of those agents.
   */
  #blocked:
    | { readonly agents: readonly AgentAddress[]; readonly described: Promise<BlockedConversation[]> }
    | undefined;

  constructor(services: ViewServices) {
    this.#services = services;
    this.#summaryCache = new SummaryCache(this.#services);
  }

  /** Subscribes to the endpoint's events for the rest of the endpoint's lifetime. */
  start(): void {
    const { endpoint, changes, catalog, unread } = this.#services;
    changes.watch((affected, change) => {
      this.#summaryCache.invalidate(affected, change);
      for (const view of this.#views.values()) if (affected(view.address)) view.invalidate();
      if (change === "unknown") unread.invalidate();
      if (this.#blocked?.agents.some(affected)) this.#blocked = undefined;
    });
    internalsOf(endpoint).events.listen((event) => this.#handleEvent(event));
    internalsOf(endpoint).events.setViewEventListener((event) => {
      catalog.handleEvent(event);
      unread.handleEvent(event);
      changes.notify(matchAddress(event.address), event);
    });
  }

  list(limit: number): LiveConversationList {
    const list = this.#lists.get(limit) ?? this.#createList(limit);
    this.#lists.delete(limit);
    for (const unused of [...this.#lists.keys()].slice(0, -LISTS_MAX)) this.#lists.delete(unused);
    this.#lists.set(limit, list);
    return list;
  }

  view(rawAddress: Address): LiveConversationView {
    const { endpoint } = this.#services;
    const { address } = toConversationAddresses(rawAddress, endpoint.address);
    // A group address that omits this device may be rejected, so it must not share a view with the address that
    // includes the device.
    const key = groupOmitsViewer(rawAddress, endpoint) ? rawAddress : address;
    const view = this.#views.get(key) ?? new LiveConversationView(this.#services, key);
    this.#views.delete(key);
    const idle = [...this.#views].filter(([, { isWatched }]) => !isWatched);
    for (const [unused] of idle.slice(0, -IDLE_VIEWS_MAX)) this.#views.delete(unused);
    this.#views.set(key, view);
    view.reopen();
    return view;
  }

  #handleEvent(event: EndpointEvent): void {
    const { catalog, memberCache, unread, changes, shownLogChanges } = this.#services;
    catalog.handleEvent(event);
    memberCache.handleEvent(event);
    unread.handleEvent(event);
    if (event.kind === "value" && event.key.startsWith(SHOWN_LOG_PREFIX))
      shownLogChanges.notify((address) => conversationValueKey(SHOWN_LOG_PREFIX, address) === event.key);
    if (event.kind === "connection" && event.state === "online")
      for (const view of this.#views.values()) view.resumePolls();
    const affected = affectedConversations(event);
    if (affected !== undefined) changes.notify(affected, event.kind === "missed" ? "unknown" : undefined);
  }

  async #describeBlocked(): Promise<BlockedConversation[]> {
    const { endpoint, sources, memberCache } = this.#services;
    const describe = async (agent: AgentAddress): Promise<BlockedConversation> => ({
      ...toConversationAddresses(agent, endpoint.address),
      member: await memberCache.resolveParty(agent),
    });
    const { blocked: agents } = await sources.current().catalogSnapshot();
    if (this.#blocked?.agents !== agents) this.#blocked = { agents, described: Promise.all(agents.map(describe)) };
    return this.#blocked.described;
  }

  #createList(limit: number): LiveConversationList {
    const shared = { ...this.#services, summaryCache: this.#summaryCache, readBlocked: () => this.#describeBlocked() };
    return new LiveConversationList(shared, limit, [...this.#lists.values()].at(-1)?.get());
  }
}
