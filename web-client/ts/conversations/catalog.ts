/**
 * Caches the endpoint's conversations, invitations, blocked agents and hidden groups, which every *view* (the object
 * that shows one conversation in a page) needs. They rarely change, and each read from the store returns all of them.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { ViewEvent } from "../owner/raw_events.js";
import { GROUP_CHOICE_PREFIX } from "../rules/conversation_keys.js";
import type { EndpointEvent } from "../rules/events.js";
import type { GroupState } from "../rules/group_states.js";
import { strangerConversations } from "../rules/stranger_conversations.js";
import type { Address, AgentAddress, Invitation } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import type { ChangeNotifier } from "./change_notifier.js";
import { groupStatesForViews, listGroupChoices } from "./group_choices.js";

export interface CatalogSnapshot {
  /** Every conversation that has started, mapped to a lower bound on its number of posts. */
  readonly posts: ReadonlyMap<Address, number>;
  readonly invitations: ReadonlyMap<Address, Invitation>;
  /** The conversations started by strangers: invitations, plus unanswered groups started by blocked agents. */
  readonly fromStrangers: ReadonlySet<Address>;
  readonly blocked: readonly AgentAddress[];
  /** The groups that are hidden, unmuted or declined. */
  readonly groups: ReadonlyMap<Address, GroupState>;
}

function hasConversationChanged(before: CatalogSnapshot, after: CatalogSnapshot, address: Address): boolean {
  return (
    before.posts.get(address) !== after.posts.get(address) ||
    before.invitations.get(address)?.isWaiting !== after.invitations.get(address)?.isWaiting ||
    before.fromStrangers.has(address) !== after.fromStrangers.has(address) ||
    before.groups.get(address) !== after.groups.get(address) ||
    // A block applies to all of a user's devices, so it can affect any conversation.
    before.blocked.join() !== after.blocked.join()
  );
}

async function loadCatalog(endpoint: Endpoint): Promise<CatalogSnapshot> {
  const [, conversations, invitations, contacts, choices] = await Promise.all([
    // Subscribe to view events here, because every view waits for this listing before it reads anything else, including
    // after missed events. Whatever a view reads afterwards is therefore kept up to date.
    internalsOf(endpoint).client.call("startViewEvents", []),
    endpoint.conversations(),
    endpoint.invitations(),
    endpoint.contacts(),
    listGroupChoices(endpoint),
  ]);
  return {
    posts: new Map(conversations.map(({ address, posts }) => [address, posts])),
    invitations: new Map(invitations.map((invitation) => [invitation.address, invitation])),
    fromStrangers: strangerConversations(conversations, invitations),
    blocked: contacts.flatMap(({ agent, contactStatus }) => (contactStatus === "blocked" ? [agent] : [])),
    groups: groupStatesForViews(endpoint, choices, conversations),
  };
}

export class ConversationCatalog {
  readonly #endpoint: Endpoint;
  readonly #changes: ChangeNotifier;
  readonly #reads = new CoalescingTask(() => this.#read());
  #listing: CatalogSnapshot | undefined;
  /**
   * The state of the cached listing:
   *
   * - `unused`: it has never been requested, so events do not trigger a read.
   * - `stale`: a read is in progress, or the last one failed.
   */
  #phase: "unused" | "stale" | "current" = "unused";

  constructor(endpoint: Endpoint, changes: ChangeNotifier) {
    this.#endpoint = endpoint;
    this.#changes = changes;
  }

  /** Returns the cached listing, after waiting for any pending refresh. */
  async get(): Promise<CatalogSnapshot> {
    await this.#reads.whenIdle();
    const listing = this.#phase === "current" ? this.#listing : undefined;
    return listing ?? this.#reads.run();
  }

  /**
   * Reloads the listing from the store, and reports the conversations that changed. If the read fails, the next `get`
   * retries it.
   */
  async refresh(): Promise<void> {
    await this.#reads.run().catch(internalsOf(this.#endpoint).log.failureHandler("listing the conversations"));
  }

  /** Refreshes the listing if the given endpoint event has made it stale. */
  handleEvent(event: EndpointEvent | ViewEvent): void {
    if (this.#phase !== "unused" && this.#isOutdatedBy(event)) void this.refresh();
  }

  #isOutdatedBy(event: EndpointEvent | ViewEvent): boolean {
    if (event.kind === "view") return event.stored === "invitation" && !this.#listing?.invitations.has(event.address);
    if (event.kind === "contacts" || event.kind === "invitation" || event.kind === "missed") return true;
    if (event.kind === "value") return event.key.startsWith(GROUP_CHOICE_PREFIX);
    if (event.kind !== "post" && event.kind !== "conversation") return false;
    if (!this.#listing?.posts.has(event.address)) return true;
    // Posting to a stranger's conversation accepts it.
    const isOwn = event.kind === "post" && event.author === this.#endpoint.address;
    return isOwn && this.#listing.fromStrangers.has(event.address);
  }

  async #read(): Promise<CatalogSnapshot> {
    const before = this.#listing;
    this.#phase = "stale";
    const after = await loadCatalog(this.#endpoint);
    this.#listing = after;
    this.#phase = "current";
    if (before !== undefined)
      this.#changes.notify((address) => hasConversationChanged(before, after, address), "unknown");
    return after;
  }
}
