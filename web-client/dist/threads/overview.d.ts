/** Sorts everything that an endpoint has into threads, without reading a history. Does no I/O. */
import type { Contact, ConversationRequest } from "../api/requests.js";
import type { EndpointState, PostEvent } from "../events.js";
import type { Address, AgentAddress, Conversation, UserAddress } from "../types.js";
import type { Outgoing } from "./outgoing.js";
import type { Party, ThreadAddress } from "./types.js";
/** What the endpoint has. A message moves from each of the first three to the next, so reading in this order loses none. */
export interface Inventory {
  readonly outgoing: readonly Outgoing[];
  readonly state: EndpointState;
  readonly conversations: readonly Conversation[];
  readonly requests: readonly ConversationRequest[];
  readonly contacts: readonly Contact[];
}
/** A conversation, or a request for one. */
export interface Channel {
  readonly address: Address;
  readonly posts: number;
  readonly unfinished: number;
  readonly pending: PostEvent[];
  readonly request: ConversationRequest | undefined;
  readonly isOwnDevice: boolean;
}
/** Every conversation's address. */
export declare const addressesIn: ({ conversations, requests, state }: Inventory) => Set<Address>;
export declare class Overview {
  #private;
  readonly state: EndpointState;
  /** `parties` lacks an agent whose user could not be looked up. Its direct conversation is in no thread of the list until then. */
  constructor(
    inventory: Inventory,
    own: AgentAddress,
    ownUser: UserAddress | undefined,
    parties: ReadonlyMap<AgentAddress, Party>,
  );
  /** The threads that have a conversation or a waiting message. */
  threads(): ThreadAddress[];
  channelsOf(thread: ThreadAddress): readonly Channel[];
  /** The conversations with the own user's other devices. */
  ownChannels(): readonly Channel[];
  outgoingOf(thread: ThreadAddress): Outgoing[];
  partyOf(agent: AgentAddress): Party;
  membersOf(thread: ThreadAddress): Party[];
  isBlocked(thread: ThreadAddress): boolean;
  /** The conversations of a thread that are not read, because a share of this agent's store is used up. */
  fullIn(thread: ThreadAddress): Address[];
  /** The members whose absence holds up one of a thread's conversations. */
  absentFrom(thread: ThreadAddress): Party[];
}
