/** Sorts everything that an endpoint has into threads, without reading a history. Does no I/O. */
import { isUser } from "../addresses.js";
import type { Address, AgentAddress, Contact, Conversation, Invitation, UserAddress } from "../types.js";
import type { EndpointState, PostEvent } from "../events.js";
import { isGroup, othersIn } from "./address.js";
import type { Outgoing } from "./outgoing.js";
import type { Party, ThreadAddress } from "./types.js";

/** What the endpoint has. A message moves from each of the first three to the next, so reading in this order loses none. */
export interface Inventory {
  readonly outgoing: readonly Outgoing[];
  readonly state: EndpointState;
  readonly conversations: readonly Conversation[];
  readonly invitations: readonly Invitation[];
  readonly contacts: readonly Contact[];
}

/** A conversation, or an invitation for one. */
export interface ConversationInfo {
  readonly address: Address;
  readonly posts: number;
  readonly unfinished: number;
  readonly pending: PostEvent[];
  readonly invitation: Invitation | undefined;
  readonly isOwnDevice: boolean;
}

/** Every conversation's address. */
export const addressesIn = ({ conversations, invitations, state }: Inventory): Set<Address> =>
  new Set([...conversations, ...invitations, ...state.posts].map(({ address }) => address));

export class Overview {
  readonly state: EndpointState;
  readonly #own: AgentAddress;
  readonly #ownUser: UserAddress | undefined;
  readonly #parties: ReadonlyMap<AgentAddress, Party>;
  readonly #blocked: ReadonlySet<Address>;
  readonly #byAddress = new Map<Address, ConversationInfo>();
  readonly #byThread = new Map<ThreadAddress, ConversationInfo[]>();
  readonly #outgoing: readonly Outgoing[];

  /** `parties` lacks an agent whose user could not be looked up. Its direct conversation is in no thread of the list until then. */
  constructor(
    inventory: Inventory,
    own: AgentAddress,
    ownUser: UserAddress | undefined,
    parties: ReadonlyMap<AgentAddress, Party>,
  ) {
    const { outgoing, state, conversations, invitations, contacts } = inventory;
    this.state = state;
    this.#own = own;
    this.#ownUser = ownUser;
    this.#parties = parties;
    this.#outgoing = outgoing;
    this.#blocked = new Set(contacts.flatMap(({ agent, standing }) => (standing === "blocked" ? [agent] : [])));
    const counts = new Map(conversations.map((conversation) => [conversation.address, conversation]));
    const asked = new Map(invitations.map((invitation) => [invitation.address, invitation]));
    for (const address of addressesIn(inventory)) {
      const thread = isGroup(address) ? address : parties.get(address);
      if (thread === undefined) continue;
      const { posts = 0, unfinished = 0 } = counts.get(address) ?? {};
      const conversation = {
        address,
        posts,
        unfinished,
        pending: [],
        invitation: asked.get(address),
        isOwnDevice: thread === ownUser,
      };
      this.#byAddress.set(address, conversation);
      this.#byThread.set(thread, [...(this.#byThread.get(thread) ?? []), conversation]);
    }
    for (const post of state.posts) this.#byAddress.get(post.address)?.pending.push(post);
  }

  /** The threads that have a conversation or a waiting message. */
  threads(): ThreadAddress[] {
    return [...new Set([...this.#byThread.keys(), ...this.#outgoing.map(({ thread }) => thread)])];
  }

  conversationsOf(thread: ThreadAddress): readonly ConversationInfo[] {
    const conversation = isUser(thread) ? undefined : this.#byAddress.get(thread);
    return conversation ? [conversation] : (this.#byThread.get(thread) ?? []);
  }

  /** The conversations with the own user's other devices. */
  ownConversations(): readonly ConversationInfo[] {
    return this.#ownUser ? this.conversationsOf(this.#ownUser) : [];
  }

  outgoingOf(thread: ThreadAddress): Outgoing[] {
    return this.#outgoing.filter((outgoing) => outgoing.thread === thread);
  }

  partyOf(agent: AgentAddress): Party {
    return (agent === this.#own ? this.#ownUser : this.#parties.get(agent)) ?? agent;
  }

  membersOf(thread: ThreadAddress): Party[] {
    return isGroup(thread) ? [...new Set(othersIn(thread, this.#own).map((agent) => this.partyOf(agent)))] : [thread];
  }

  isBlocked(thread: ThreadAddress): boolean {
    return [...this.#blocked].some((agent) => agent === thread || this.#parties.get(agent as AgentAddress) === thread);
  }

  /** The conversations of a thread that are not read, because a storage quota at this agent is used up. */
  fullIn(thread: ThreadAddress): Address[] {
    return this.#about(thread, this.state.quotas).flatMap(({ kind, address }) => (kind === "quota" ? [address] : []));
  }

  /** The members whose absence holds up one of a thread's conversations. */
  absentFrom(thread: ThreadAddress): Party[] {
    const waits = this.#about(thread, [...this.state.stalls, ...this.state.recoveries]);
    const agents = waits.flatMap(({ waits }) => waits?.missing ?? []).filter((agent) => agent !== this.#own);
    return [...new Set(agents.map((agent) => this.partyOf(agent)))];
  }

  #about<Event extends { readonly address: Address }>(thread: ThreadAddress, events: readonly Event[]): Event[] {
    const conversations = this.conversationsOf(thread);
    return events.filter((event) => conversations.some(({ address }) => address === event.address));
  }
}
