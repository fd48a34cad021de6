/**
 * Every *view*, the object that shows one conversation in a page, needs to know the endpoint's conversations, invitations and blocks. They
 * change seldom, and each read returns them all, so this file caches them.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { ViewEvent } from "../owner/messages.js";
import type { EndpointEvent } from "../rules/events.js";
import { fromStrangers } from "../rules/strangers.js";
import type { Address, AgentAddress, Invitation } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import type { Changes } from "./changes.js";
import { isGroup } from "./rules/address.js";

export interface Listing {
  /** Every conversation that has begun, with the number of posts that it had at least. */
  readonly posts: ReadonlyMap<Address, number>;
  readonly invitations: ReadonlyMap<Address, Invitation>;
  /** The invitations, and the unanswered groups of blocked agents. */
  readonly fromStrangers: ReadonlySet<Address>;
  readonly blocked: readonly AgentAddress[];
}

function differs(before: Listing, after: Listing, address: Address): boolean {
  return (
    before.posts.get(address) !== after.posts.get(address) ||
    before.invitations.get(address)?.isWaiting !== after.invitations.get(address)?.isWaiting ||
    before.fromStrangers.has(address) !== after.fromStrangers.has(address) ||
    // A block holds for all devices of a user, so it can concern any conversation of two.
    (!isGroup(address) && before.blocked.join() !== after.blocked.join())
  );
}

async function listingOf(endpoint: Endpoint): Promise<Listing> {
  const [, conversations, invitations, contacts] = await Promise.all([
    // Every view waits for this read, also after missed events. So whatever it reads afterwards is kept current.
    endpoint.startViewEvents(),
    endpoint.conversations(),
    endpoint.invitations(),
    endpoint.contacts(),
  ]);
  return {
    posts: new Map(conversations.map(({ address, posts }) => [address, posts])),
    invitations: new Map(invitations.map((invitation) => [invitation.address, invitation])),
    fromStrangers: fromStrangers(conversations, invitations),
    blocked: contacts.flatMap(({ agent, standing }) => (standing === "blocked" ? [agent] : [])),
  };
}

export class Catalog {
  readonly #endpoint: Endpoint;
  readonly #changes: Changes;
  readonly #reads = new CoalescingTask(() => this.#read());
  #listing: Listing | undefined;
  /**
   * - `unused`: nobody has asked for the listing, so no event causes a read.
   * - `stale`: a read is running, or the last one has failed.
   */
  #phase: "unused" | "stale" | "current" = "unused";

  constructor(endpoint: Endpoint, changes: Changes) {
    this.#endpoint = endpoint;
    this.#changes = changes;
  }

  /** The cached listing, after the refreshes that have been asked for. */
  async get(): Promise<Listing> {
    await this.#reads.idle();
    const listing = this.#phase === "current" ? this.#listing : undefined;
    return listing ?? this.#reads.run();
  }

  /** Reads the store again, and reports the conversations that differ. The next `get` repeats a read that has failed. */
  async refresh(): Promise<void> {
    await this.#reads.run().catch(this.#endpoint.log.onFailure("listing the conversations"));
  }

  /** Refreshes the listing if this event of the endpoint has made it out of date. */
  take(event: EndpointEvent | ViewEvent): void {
    if (this.#phase !== "unused" && this.#isOutdatedBy(event)) void this.refresh();
  }

  #isOutdatedBy(event: EndpointEvent | ViewEvent): boolean {
    if (event.kind === "view") return event.stored === "invitation" && !this.#listing?.invitations.has(event.address);
    if (event.kind === "contacts" || event.kind === "invitation" || event.kind === "missed") return true;
    if (event.kind !== "post" && event.kind !== "conversation") return false;
    if (!this.#listing?.posts.has(event.address)) return true;
    // An own post accepts the conversation.
    const isOwn = event.kind === "post" && event.author === this.#endpoint.address;
    return isOwn && this.#listing.fromStrangers.has(event.address);
  }

  async #read(): Promise<Listing> {
    const before = this.#listing;
    this.#phase = "stale";
    const after = await listingOf(this.#endpoint);
    this.#listing = after;
    this.#phase = "current";
    if (before !== undefined) this.#changes.report((address) => differs(before, after, address), "unknown");
    return after;
  }
}
