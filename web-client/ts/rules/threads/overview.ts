/** Sorts everything that an endpoint has into threads, without reading a history. Does no I/O. */
import { readContext } from "../content/read.js";
import type { StoredThread } from "../messages/stored.js";
import type { Address, AgentAddress, Contact, Conversation, Invitation, UserAddress } from "../types.js";
import type { EndpointState, PostEvent } from "../events.js";
import { isGroup, nameOf, othersIn } from "./address.js";
import type { Outgoing } from "./outgoing.js";
import type { Party, ThreadAddress } from "./types.js";

/** What the endpoint has. A message moves from each of the first three to the next, so reading in this order loses none. */
export interface Inventory {
  readonly outgoing: readonly Outgoing[];
  readonly state: EndpointState;
  readonly conversations: readonly Conversation[];
  readonly invitations: readonly Invitation[];
  readonly contacts: readonly Contact[];
  readonly fullSenders: readonly Party[];
}

/** A conversation, or an invitation for one. */
export interface ConversationInfo {
  readonly address: Address;
  readonly posts: number;
  readonly unfinished: number;
  readonly pending: PostEvent[];
  readonly invitation: Invitation | undefined;
}

/** Every conversation's address. */
export const addressesIn = ({ conversations, invitations, state }: Inventory): Set<Address> =>
  new Set([...conversations, ...invitations, ...state.posts].map(({ address }) => address));

export class Overview {
  readonly state: EndpointState;
  /** The user or program that the endpoint speaks for. */
  readonly own: Party;
  readonly agent: AgentAddress;
  readonly #parties: ReadonlyMap<AgentAddress, Party>;
  readonly #blocked: readonly AgentAddress[];
  readonly #byAddress = new Map<ThreadAddress, ConversationInfo>();
  readonly #byThread = new Map<ThreadAddress, ConversationInfo[]>();
  readonly #plainOutgoing: readonly Outgoing[];
  /** By key. */
  readonly #refused: ReadonlyMap<string, Outgoing>;
  readonly #fullSenders: readonly Party[];

  /** `parties` lacks an agent whose user could not be looked up. Its direct conversation is in no thread of the list until then. */
  constructor(
    inventory: Inventory,
    own: AgentAddress,
    ownUser: UserAddress | undefined,
    parties: ReadonlyMap<AgentAddress, Party>,
  ) {
    const { outgoing, state, conversations, invitations, contacts } = inventory;
    this.state = state;
    this.own = ownUser ?? own;
    this.agent = own;
    this.#parties = parties;
    this.#plainOutgoing = outgoing.filter(({ content }) => readContext(content) !== undefined);
    this.#refused = new Map(outgoing.flatMap((one) => (one.refusal ? [[one.key, one]] : [])));
    this.#fullSenders = inventory.fullSenders;
    this.#blocked = contacts.flatMap(({ agent, standing }) => (standing === "blocked" ? [agent] : []));
    const counts = new Map(conversations.map((conversation) => [conversation.address, conversation]));
    const asked = new Map(invitations.map((invitation) => [invitation.address, invitation]));
    for (const address of addressesIn(inventory)) {
      const thread = isGroup(address) ? address : parties.get(address);
      if (thread === undefined) continue;
      const { posts = 0, unfinished = 0 } = counts.get(address) ?? {};
      const conversation = { address, posts, unfinished, pending: [], invitation: asked.get(address) };
      this.#byAddress.set(address, conversation);
      this.#byThread.set(thread, [...(this.#byThread.get(thread) ?? []), conversation]);
    }
    for (const post of state.posts) this.#byAddress.get(post.address)?.pending.push(post);
  }

  /** The threads that have a conversation or a waiting plain post. */
  threads(): ThreadAddress[] {
    return [...new Set([...this.#byThread.keys(), ...this.#plainOutgoing.map(({ to }) => to)])];
  }

  /** The conversations with a party, or that of a group. A `thread:` has none of its own. */
  conversationsOf(thread: ThreadAddress): readonly ConversationInfo[] {
    const conversation = this.#byAddress.get(thread);
    return conversation ? [conversation] : (this.#byThread.get(thread) ?? []);
  }

  plainOutgoingOf(thread: ThreadAddress): Outgoing[] {
    return this.#plainOutgoing.filter(({ to }) => to === thread);
  }

  /** Why a member has refused a message, if one has. */
  refusalOf(key: string): Outgoing | undefined {
    return this.#refused.get(key);
  }

  partyOf(agent: AgentAddress): Party {
    return agent === this.agent ? this.own : (this.#parties.get(agent) ?? agent);
  }

  /** The other members. */
  membersOf(thread: ThreadAddress): Party[] {
    if (isGroup(thread)) return [...new Set(othersIn(thread, this.agent).map((agent) => this.partyOf(agent)))];
    return nameOf(thread, this.own)?.members.filter((member) => member !== this.own) ?? [thread as Party];
  }

  /** The invitation for one of a thread's conversations, or that of the stranger who has begun it. Without a message, any member's counts. */
  invitationOf(thread: ThreadAddress, stored: StoredThread | undefined): Invitation | undefined {
    const conversations = stored ? this.conversationsOf(stored.invitedBy ?? thread) : this.carriersOf(thread);
    return conversations.find(({ invitation }) => invitation)?.invitation;
  }

  /** The blocked agents that hide a thread. Among more than two members, they do so only until the own user has written in it. */
  blockedIn(thread: ThreadAddress, stored: StoredThread | undefined): AgentAddress[] {
    const others = isGroup(thread) ? [] : this.membersOf(thread);
    if (others.length > 1 && stored?.invitedBy === undefined) return [];
    return this.#blocked.filter((agent) => others.includes(agent) || others.includes(this.partyOf(agent)));
  }

  /** The conversations that carry a thread. */
  carriersOf(thread: ThreadAddress): ConversationInfo[] {
    const parties = isGroup(thread) ? [thread] : this.membersOf(thread);
    return parties.flatMap((party) => this.conversationsOf(party));
  }

  /** Those of them that are not read, because the engine's quota for a member is used up. */
  fullIn(thread: ThreadAddress): Address[] {
    return this.#about(thread, this.state.quotas).flatMap(({ kind, address }) => (kind === "quota" ? [address] : []));
  }

  /** The members that have used up their quota for messages. The own user's other devices have one too. */
  fullMembers(thread: ThreadAddress): Party[] {
    return this.#fullSenders.filter((sender) => nameOf(thread, this.own)?.members.includes(sender));
  }

  isFull(thread: ThreadAddress): boolean {
    return this.fullIn(thread).length + this.fullMembers(thread).length > 0;
  }

  /** The members whose absence holds up one of a thread's conversations. */
  absentFrom(thread: ThreadAddress): Party[] {
    const waits = this.#about(thread, [...this.state.stalls, ...this.state.recoveries]);
    const agents = waits.flatMap(({ waits }) => waits?.missing ?? []).filter((agent) => agent !== this.agent);
    return [...new Set(agents.map((agent) => this.partyOf(agent)))];
  }

  #about<Event extends { readonly address: Address }>(thread: ThreadAddress, events: readonly Event[]): Event[] {
    const carriers = this.carriersOf(thread);
    return events.filter((event) => carriers.some(({ address }) => address === event.address));
  }
}
