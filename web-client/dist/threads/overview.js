import { isGroup, isUser, othersIn } from "./address.js";
/** Every conversation's address. */
export const addressesIn = ({ conversations, requests, state }) =>
  new Set([...conversations, ...requests, ...state.posts].map(({ address }) => address));
export class Overview {
  state;
  #own;
  #ownUser;
  #parties;
  #blocked;
  #byAddress = new Map();
  #byThread = new Map();
  #outgoing;
  /** `parties` lacks an agent whose user could not be looked up. Its direct conversation is in no thread of the list until then. */
  constructor(inventory, own, ownUser, parties) {
    const { outgoing, state, conversations, requests, contacts } = inventory;
    this.state = state;
    this.#own = own;
    this.#ownUser = ownUser;
    this.#parties = parties;
    this.#outgoing = outgoing;
    this.#blocked = new Set(contacts.flatMap(({ agent, standing }) => (standing === "blocked" ? [agent] : [])));
    const counts = new Map(conversations.map((conversation) => [conversation.address, conversation]));
    const asked = new Map(requests.map((request) => [request.address, request]));
    for (const address of addressesIn(inventory)) {
      const thread = isGroup(address) ? address : parties.get(address);
      if (thread === undefined) continue;
      const { posts = 0, unfinished = 0 } = counts.get(address) ?? {};
      const channel = {
        address,
        posts,
        unfinished,
        pending: [],
        request: asked.get(address),
        isOwnDevice: thread === ownUser,
      };
      this.#byAddress.set(address, channel);
      this.#byThread.set(thread, [...(this.#byThread.get(thread) ?? []), channel]);
    }
    for (const post of state.posts) this.#byAddress.get(post.address)?.pending.push(post);
  }
  /** The threads that have a conversation or a waiting message. */
  threads() {
    return [...new Set([...this.#byThread.keys(), ...this.#outgoing.map(({ thread }) => thread)])];
  }
  channelsOf(thread) {
    const channel = isUser(thread) ? undefined : this.#byAddress.get(thread);
    return channel ? [channel] : (this.#byThread.get(thread) ?? []);
  }
  /** The conversations with the own user's other devices. */
  ownChannels() {
    return this.#ownUser ? this.channelsOf(this.#ownUser) : [];
  }
  outgoingOf(thread) {
    return this.#outgoing.filter((outgoing) => outgoing.thread === thread);
  }
  partyOf(agent) {
    return (agent === this.#own ? this.#ownUser : this.#parties.get(agent)) ?? agent;
  }
  membersOf(thread) {
    return isGroup(thread) ? [...new Set(othersIn(thread, this.#own).map((agent) => this.partyOf(agent)))] : [thread];
  }
  isBlocked(thread) {
    return [...this.#blocked].some((agent) => agent === thread || this.#parties.get(agent) === thread);
  }
  /** The conversations of a thread that are not read, because a share of this agent's store is used up. */
  fullIn(thread) {
    return this.#about(thread, this.state.shares).flatMap(({ kind, address }) => (kind === "share" ? [address] : []));
  }
  /** The members whose absence holds up one of a thread's conversations. */
  absentFrom(thread) {
    const waits = this.#about(thread, [...this.state.stalls, ...this.state.recoveries]);
    const agents = waits.flatMap(({ waits }) => waits?.missing ?? []).filter((agent) => agent !== this.#own);
    return [...new Set(agents.map((agent) => this.partyOf(agent)))];
  }
  #about(thread, events) {
    const channels = this.channelsOf(thread);
    return events.filter((event) => channels.some(({ address }) => address === event.address));
  }
}
