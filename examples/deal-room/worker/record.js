// What a witness records about a deal, in addition to the histories that its agent keeps. The storage and the current
// time are passed in, so this file has no other dependencies.

/** A per-user limit, so that one user cannot flood a witness with conversations or use up the other user's share. */
const CONVERSATIONS_PER_USER_MAX = 20;

/**
 * How many characters of uncertified text are kept per author and conversation. The agent already limits pending texts
 * to half of this, so only an author who replaces texts can reach it.
 */
export const ANNOUNCED_LENGTH_MAX = 2 ** 21;

function setCurrentConversation(deal, { address, devices }, now) {
  deal.current = address;
  deal.devices = [...devices];
  deal.movedAt = now;
}

/**
 * The record of one deal, stored under these keys:
 *
 * - `deal`: the id, the title, the two users, the conversations, the address of the `current` one, and when it became
 *   current (`movedAt`). `devices` holds the current conversation's devices, unless a user has since written from
 *   another device.
 * - `note/ADDRESS/HASH`: a post's times, and the status of its author's `device`. Until the post is in the history, the
 *   note also holds its content as `json`.
 * - `announced/ADDRESS/AUTHOR`: the total length of that author's `json`.
 * - `count`: the number of notes. It provides each note's `order`, because several posts can share a timestamp.
 */
export class DealRecord {
  #kv;

  constructor(kv) {
    this.#kv = kv;
  }

  /** The deal, or `undefined` once it has been deleted. */
  get deal() {
    return this.#kv.get("deal");
  }

  create(deal) {
    this.#kv.put("deal", { ...deal, conversations: [], lastPostAt: 0 });
  }

  close(now) {
    if (this.deal) this.#kv.put("deal", { closedAt: now, ...this.deal });
  }

  /** Marks the deal as deleted. The witness then deletes the rest of its storage. */
  delete() {
    this.#kv.delete("deal");
  }

  /**
   * Admits a group only if it consists of the two witnesses and one device per user. An invitation alone never ends a
   * conversation.
   */
  admit({ address, from, members, devices }, now) {
    const { deal } = this;
    if (deal === undefined || deal.closedAt !== undefined) return false;
    if (members.length !== 4 || ![...devices, ...deal.witnesses].every((one) => members.includes(one))) return false;
    if (deal.conversations.some((one) => one.address === address)) return true;
    const side = devices.indexOf(from);
    const begunBy = deal.users[side];
    if (deal.conversations.filter((one) => one.begunBy === begunBy).length >= CONVERSATIONS_PER_USER_MAX) return false;
    if (deal.current === undefined) setCurrentConversation(deal, { address, devices }, now);
    const changed = deal.users.filter((_, index) => devices[index] !== deal.devices[index]);
    // An invitation only shows which device its sender is using.
    deal.devices[side] = from;
    deal.conversations.push({ address, devices, changed, begunBy, begunAt: now, hasCertified: false, stops: [] });
    this.#kv.put("deal", deal);
    return true;
  }

  /**
   * Records a post and returns its note. Notes are keyed by hash, so an announced text is kept even if its author
   * replaces it.
   */
  onPost(post, isCertified, now) {
    const { address, author, postId, hash, signedBy = [], storedBy = [] } = post;
    const known = this.#kv.get(`note/${address}/${hash}`);
    if (known && (known.certifiedAt !== undefined || !isCertified)) return known;
    const note = { author, postId, hash, seenAt: known?.seenAt ?? now, order: known?.order ?? this.#nextOrder() };
    if (isCertified) {
      note.certifiedAt = now;
      // A returning member can add its signature to the history later, so only these signatures are known to date from
      // now.
      note.firstSigners = [...new Set([author, ...signedBy, ...storedBy])];
      if (known?.json) this.#charge(post, -known.json.length);
      // There is no event for a quota that was raised while the agent was asleep.
      this.onQuota({ address, usedUpBy: null }, now);
    } else {
      // Store the content as text, because deeply nested data takes twenty times as much memory once parsed.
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

  /** Adds `length` to the author's total. Returns `false`, and changes nothing, if that would exceed the limit. */
  #charge({ address, author }, length) {
    const total = (this.#kv.get(`announced/${address}/${author}`) ?? 0) + length;
    if (total > ANNOUNCED_LENGTH_MAX) return false;
    this.#kv.put(`announced/${address}/${author}`, total);
    return true;
  }

  /**
   * Updates a note from `onPost` with `checks`, the `device` that `checkAuthor` returned for each of the conversation's
   * two devices.
   *
   * A certified post makes its conversation the current one, with two exceptions. If either device is retired or
   * suspended, a thief could otherwise end the owner's conversation. And a post that has been pending since before the
   * last move proves nothing, because it is certified whenever someone opens an old browser.
   */
  onAuthorChecked(address, { hash, certifiedAt }, checks) {
    const { deal } = this;
    const note = this.#kv.get(`note/${address}/${hash}`);
    if (deal === undefined || note.device !== undefined || note.certifiedAt !== certifiedAt) return;
    const conversation = deal.conversations.find((one) => one.address === address);
    const side = conversation.devices.indexOf(note.author);
    note.device = checks[side];
    if (certifiedAt !== undefined) {
      // Lookups can complete out of order.
      if (checks.every((check) => check === "ok") && certifiedAt >= deal.lastPostAt && note.seenAt >= deal.movedAt) {
        note.isReturn = conversation.hasCertified && address !== deal.current;
        deal.devices[side] = note.author;
        // Only a first post needs the other user's signature, so returning to an old conversation says nothing about
        // which device they use.
        const devices = note.isReturn ? deal.devices : conversation.devices;
        if (address !== deal.current) setCurrentConversation(deal, { address, devices }, certifiedAt);
        deal.lastPostAt = certifiedAt;
      }
      conversation.hasCertified = true;
      this.#kv.put("deal", deal);
    }
    this.#kv.put(`note/${address}/${hash}`, note);
  }

  /**
   * Records when an exhausted quota stopped a conversation, and when it resumed. The agent repeats this event every
   * time it wakes.
   */
  onQuota({ address, usedUpBy }, now) {
    const { deal } = this;
    const stops = deal.conversations.find((one) => one.address === address)?.stops ?? [];
    const running = stops.find(({ endedAt }) => endedAt === undefined);
    if (usedUpBy !== null && !running) stops.push({ device: usedUpBy, at: now });
    if (usedUpBy === null && running) running.endedAt = now;
    this.#kv.put("deal", deal);
  }

  listNotes(address) {
    return Array.from(this.#kv.list({ prefix: `note/${address}/` }), ([, note]) => note).sort(
      (a, b) => a.order - b.order,
    );
  }
}
