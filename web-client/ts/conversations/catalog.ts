/**
 * Caches which conversations, invitations, blocked agents and hidden groups a store has, and how many posts each
 * conversation has. Every view needs these, and each read from the store returns all of them.
 */
import type { RawEvent, ViewEvent } from "../owner/raw_events.js";
import { GROUP_CHOICE_PREFIX } from "../rules/conversation_keys.js";
import { type GroupState, groupStates, type StoredGroupChoice } from "../rules/group_states.js";
import { strangerConversations } from "../rules/stranger_conversations.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import type { OwnedStore } from "../store/owned_store.js";
import type { RawInvitation } from "../wasm/result_types.js";
import type { AddressFilter } from "./rules/address.js";

export interface Listing {
  readonly invitations: ReadonlyMap<Address, RawInvitation>;
  /** The conversations started by strangers: invitations, plus unanswered groups started by blocked agents. */
  readonly fromStrangers: ReadonlySet<Address>;
  readonly blocked: readonly AgentAddress[];
  /** The groups that are hidden, unmuted or declined. */
  readonly groups: ReadonlyMap<Address, GroupState>;
}

function hasConversationChanged(before: Listing, after: Listing, address: Address): boolean {
  return (
    before.invitations.get(address)?.isWaiting !== after.invitations.get(address)?.isWaiting ||
    before.fromStrangers.has(address) !== after.fromStrangers.has(address) ||
    before.groups.get(address) !== after.groups.get(address) ||
    // A block applies to all of a user's devices, so it can affect any conversation.
    before.blocked.join() !== after.blocked.join()
  );
}

export class Catalog {
  /** The number of certified posts in each conversation that has started. It is complete once `get` has resolved. */
  readonly posts: Map<Address, number>;
  readonly #store: OwnedStore;
  readonly #isVerified: boolean;
  readonly #onChange: (affected: AddressFilter) => void;
  readonly #reads = new CoalescingTask(() => this.#read());
  #listing: Listing | undefined;
  /** The read that is up to date, or `undefined` if the store must be read again. */
  #current: Promise<Listing> | undefined;

  /**
   * While the store is being verified, the catalog lists only the conversations that can be read early, and no
   * strangers or blocks. `onChange` is called with the conversations that a read has found to be different.
   */
  constructor(store: OwnedStore, onChange: (affected: AddressFilter) => void) {
    this.#store = store;
    this.#isVerified = store.early === undefined;
    this.posts = new Map(store.early?.posts);
    this.#onChange = onChange;
  }

  get(): Promise<Listing> {
    if (this.#current === undefined) {
      this.#current = this.#reads.run();
      // Expected: the caller receives the same error.
      this.#current.catch(() => (this.#current = undefined));
    }
    return this.#current;
  }

  /** Applies an event, and returns whether it has outdated the listing. */
  apply(event: RawEvent | ViewEvent): boolean {
    const isOutdated = this.#isOutdatedBy(event);
    if (isOutdated) this.#current = undefined;
    if ("stored" in event && event.stored === "record") this.#raiseCount(event.address, event.position + 1);
    return isOutdated;
  }

  #isOutdatedBy(event: RawEvent | ViewEvent): boolean {
    if ("stored" in event)
      return event.stored === "invitation"
        ? !this.#listing?.invitations.has(event.address)
        : event.stored === "record" && !this.posts.has(event.address);
    if (event.kind === "contacts" || event.kind === "invitation") return true;
    if (event.kind === "value") return event.key.startsWith(GROUP_CHOICE_PREFIX);
    if (event.kind !== "post" && event.kind !== "conversation") return false;
    // Posting to a stranger's conversation accepts it.
    const isOwn = event.kind === "post" && event.author === this.#store.address;
    return !this.posts.has(event.address) || (isOwn && this.#listing?.fromStrangers.has(event.address) !== false);
  }

  #raiseCount(address: Address, posts: number): void {
    this.posts.set(address, Math.max(this.posts.get(address) ?? 0, posts));
  }

  async #read(): Promise<Listing> {
    const store = this.#store;
    const forgotten = new Set(this.#isVerified ? this.posts.keys() : []);
    const [choices, conversations = [], invitations = [], contacts = []] = await Promise.all([
      store.values.list<StoredGroupChoice>(GROUP_CHOICE_PREFIX),
      ...(this.#isVerified
        ? ([store.call("conversations", []), store.call("invitations", []), store.call("contacts", [])] as const)
        : ([] as const)),
    ]);
    for (const { address, posts } of conversations) {
      forgotten.delete(address);
      this.#raiseCount(address, posts);
    }
    for (const address of forgotten) this.posts.delete(address);
    const before = this.#listing;
    const after = (this.#listing = {
      invitations: new Map(invitations.map((invitation) => [invitation.address, invitation])),
      fromStrangers: strangerConversations(conversations, invitations),
      blocked: contacts.flatMap(({ agent, contactStatus }) => (contactStatus === "blocked" ? [agent] : [])),
      // A read-only store hides no group, because the user could neither unhide it nor unblock its sender.
      groups: store.isReadOnly ? new Map<Address, GroupState>() : groupStates(choices, conversations),
    });
    if (before) this.#onChange((address) => forgotten.has(address) || hasConversationChanged(before, after, address));
    return after;
  }
}
