// What a witness notes about a deal, beside the histories that its agent keeps. It uses only the storage and the times that it is given.

/** One person must not fill a witness with conversations, or use up the other's share of them. */
const CONVERSATIONS_PER_USER_MAX = 20;

/**
 * Its storage has:
 *
 * - `deal`: the id, the title, the two users, the conversations, and the address of the `current` one;
 * - `open/ADDRESS/AUTHOR/ID`: a post that is not certified, with its content. The agent limits how many there can be;
 * - `certified/HASH`: the times of a certified post. Its content is in the history.
 */
export class DealRecord {
  #kv;

  constructor(kv) {
    this.#kv = kv;
  }

  /** `undefined` once the deal is deleted. */
  get deal() {
    return this.#kv.get("deal");
  }

  begin(deal) {
    this.#kv.put("deal", { ...deal, conversations: [] });
  }

  close(now) {
    if (this.deal) this.#kv.put("deal", { closedAt: now, ...this.deal });
  }

  /** Only marks the deal as deleted. The witness then deletes its whole storage. */
  delete() {
    this.#kv.delete("deal");
  }

  /** Admits only a group of the two witnesses and one device of each user. An invitation alone ends no conversation. */
  admit({ address, from, members, devices }, now) {
    const { deal } = this;
    if (deal === undefined || deal.closedAt !== undefined) return false;
    if (members.length !== 4 || ![...devices, ...deal.witnesses].every((one) => members.includes(one))) return false;
    if (deal.conversations.some((one) => one.address === address)) return true;
    const begunBy = deal.users[devices.indexOf(from)];
    if (deal.conversations.filter((one) => one.begunBy === begunBy).length >= CONVERSATIONS_PER_USER_MAX) return false;
    deal.conversations.push({ address, devices, begunBy, begunAt: now, hasCertified: false, stops: [] });
    deal.current ??= address;
    this.#kv.put("deal", deal);
    return true;
  }

  /** Notes a post, and returns when it first came. A certified post makes its conversation the current one. */
  onPost({ address, author, postId, hash, content, signedBy = [], storedBy = [] }, isCertified, now) {
    const known = this.#kv.get(`certified/${hash}`);
    if (known) return known.receivedAt;
    const key = `open/${address}/${author}/${postId}`;
    const open = this.#kv.get(key);
    // An author can announce one text and then propose another, which must not get the earlier time.
    const receivedAt = open?.hash === hash ? open.receivedAt : now;
    if (!isCertified) {
      if (open?.hash !== hash) this.#kv.put(key, { author, hash, content, receivedAt });
      return receivedAt;
    }
    const { deal } = this;
    const conversation = deal.conversations.find((one) => one.address === address);
    const isReturn = conversation.hasCertified && address !== deal.current;
    conversation.hasCertified = true;
    // A quota that has grown while the agent slept causes no event.
    for (const stop of conversation.stops) stop.endedAt ??= now;
    this.#kv.put("deal", { ...deal, current: address });
    // A member that returns can add its signature to the history later, so only these are known to be from this time.
    const firstSigners = [...new Set([author, ...signedBy, ...storedBy])];
    this.#kv.put(`certified/${hash}`, { receivedAt, certifiedAt: now, firstSigners, isReturn });
    this.#kv.delete(key);
    return receivedAt;
  }

  /** Notes when a used-up quota has stopped a conversation, and when it went on. The agent repeats this event at each wake. */
  onQuota({ address, usedUpBy }, now) {
    const { deal } = this;
    const stops = deal.conversations.find((one) => one.address === address)?.stops ?? [];
    const running = stops.find(({ endedAt }) => endedAt === undefined);
    if (usedUpBy !== null && !running) stops.push({ device: usedUpBy, at: now });
    if (usedUpBy === null && running) running.endedAt = now;
    this.#kv.put("deal", deal);
  }

  /** Returns a conversation's certified posts in their order, and then those that are not certified. */
  postsOf(address, history, now) {
    const certified = history.map(({ hash, author, content, actionSigners, durabilitySigners }) => ({
      // A post can reach the history a moment before its event.
      ...(this.#kv.get(`certified/${hash}`) ?? { receivedAt: now, certifiedAt: now, firstSigners: [author] }),
      author,
      hash,
      content,
      signers: [...actionSigners, ...durabilitySigners].map(({ agent }) => agent),
    }));
    const hashes = new Set(history.map(({ hash }) => hash));
    const open = [...this.#kv.list({ prefix: `open/${address}/` })].map(([, post]) => post);
    open.sort((one, other) => one.receivedAt - other.receivedAt);
    return [...certified, ...open.filter(({ hash }) => !hashes.has(hash))];
  }
}
