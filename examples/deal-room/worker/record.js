// What a witness notes about a deal, beside the histories that its agent keeps. It uses only the storage and the times that it is given.

/** One person must not fill a witness with conversations, or use up the other's share of them. */
const CONVERSATIONS_PER_USER_MAX = 20;

/**
 * The characters of uncertified texts that one author may leave in one conversation. The agent limits only those that still wait, to half
 * of this. So only an author who replaces his texts can use it up.
 */
export const ANNOUNCED_LENGTH_MAX = 2 ** 21;

function moveTo(deal, { address, devices }, now) {
  deal.current = address;
  deal.devices = [...devices];
  deal.movedAt = now;
}

/**
 * Its storage has:
 *
 * - `deal`: the id, the title, the two users, the conversations, the address of the `current` one, and since when it is that
 *   (`movedAt`). Its `devices` are those of the current conversation, unless a user has last written from another one;
 * - `note/ADDRESS/HASH`: a post's times, and whether its `device` counted. Until the history has the post, also its content as `json`;
 * - `announced/ADDRESS/AUTHOR`: the total length of that author's `json`;
 * - `count`: how many notes there are. It gives each its `order`, because several posts can have one time.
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
    this.#kv.put("deal", { ...deal, conversations: [], lastPostAt: 0 });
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
    const side = devices.indexOf(from);
    const begunBy = deal.users[side];
    if (deal.conversations.filter((one) => one.begunBy === begunBy).length >= CONVERSATIONS_PER_USER_MAX) return false;
    if (deal.current === undefined) moveTo(deal, { address, devices }, now);
    const changed = deal.users.filter((_, index) => devices[index] !== deal.devices[index]);
    // An invitation speaks only for its sender's device.
    deal.devices[side] = from;
    deal.conversations.push({ address, devices, changed, begunBy, begunAt: now, hasCertified: false, stops: [] });
    this.#kv.put("deal", deal);
    return true;
  }

  /** Notes a post, and returns its note. The key is the hash, so an announced text stays when its author replaces it. */
  onPost(post, isCertified, now) {
    const { address, author, postId, hash, signedBy = [], storedBy = [] } = post;
    const known = this.#kv.get(`note/${address}/${hash}`);
    if (known && (known.certifiedAt !== undefined || !isCertified)) return known;
    const note = { author, postId, hash, seenAt: known?.seenAt ?? now, order: known?.order ?? this.#nextOrder() };
    if (isCertified) {
      note.certifiedAt = now;
      // A member that returns can add its signature to the history later, so only these are known to be from this time.
      note.firstSigners = [...new Set([author, ...signedBy, ...storedBy])];
      if (known?.json) this.#charge(post, -known.json.length);
      // A quota that has grown while the agent slept causes no event.
      this.onQuota({ address, usedUpBy: null }, now);
    } else {
      // Parsed, deeply nested data takes twenty times the memory of its text.
      const json = JSON.stringify(post.content);
      if (this.#charge(post, json.length)) note.json = json;
    }
    this.#kv.put(`note/${address}/${hash}`, note);
    return note;
  }

  #nextOrder() {
    const count = this.#kv.get("count") ?? 0;
    this.#kv.put("count", count + 1);
    return count;
  }

  /** Returns whether the author had room. */
  #charge({ address, author }, length) {
    const total = (this.#kv.get(`announced/${address}/${author}`) ?? 0) + length;
    if (total > ANNOUNCED_LENGTH_MAX) return false;
    this.#kv.put(`announced/${address}/${author}`, total);
    return true;
  }

  /**
   * Takes a note of `onPost`, and the `device` of `judgePost` for each of the conversation's two devices. A certified post makes its
   * conversation the current one, unless one of them is retired or suspended: a thief must not end the owner's conversation.
   * Nor does a post that has waited since before the last move: it is certified whenever somebody opens an old browser.
   */
  onJudged(address, { hash, certifiedAt }, checks) {
    const { deal } = this;
    const note = this.#kv.get(`note/${address}/${hash}`);
    if (deal === undefined || note.device !== undefined || note.certifiedAt !== certifiedAt) return;
    const conversation = deal.conversations.find((one) => one.address === address);
    const side = conversation.devices.indexOf(note.author);
    note.device = checks[side];
    if (certifiedAt !== undefined) {
      // Lookups can end in another order than they began.
      if (checks.every((check) => check === "ok") && certifiedAt >= deal.lastPostAt && note.seenAt >= deal.movedAt) {
        note.isReturn = conversation.hasCertified && address !== deal.current;
        deal.devices[side] = note.author;
        // Only a first post needs the other person's signature. A return says nothing about her device.
        const devices = note.isReturn ? deal.devices : conversation.devices;
        if (address !== deal.current) moveTo(deal, { address, devices }, certifiedAt);
        deal.lastPostAt = certifiedAt;
      }
      conversation.hasCertified = true;
      this.#kv.put("deal", deal);
    }
    this.#kv.put(`note/${address}/${hash}`, note);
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

  notesOf(address) {
    return Array.from(this.#kv.list({ prefix: `note/${address}/` }), ([, note]) => note).sort(
      (a, b) => a.order - b.order,
    );
  }
}
