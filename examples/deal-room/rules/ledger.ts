// What a witness knows about a deal, in addition to the histories that its agent keeps. Does no I/O of its own.
import type { Address, AgentAddress, Invitation, Post, PostEvent, QuotaEvent } from "@conclave/client";
import type { DeviceCheck } from "@conclave/client/app";
import type { Deal, LiveDeal, Note } from "./types.ts";

/** A per-user limit, so that one user cannot flood a witness with conversations or use up the other user's share. */
const CONVERSATIONS_PER_USER_MAX = 20;

/** The characters of uncertified text kept per author and conversation. Only replacing texts can reach this limit. */
export const ANNOUNCED_LENGTH_MAX = 2 ** 21;

export type SeenPost = Post & Pick<PostEvent, "address"> & Partial<Pick<PostEvent, "signedBy" | "storedBy">>;

const arrivalOf = ({ receivedAt, seenAt }: Note) => receivedAt ?? seenAt;

/** Uses the keys `deal`, `note/ADDRESS/HASH`, and `announced/ADDRESS/AUTHOR` for the length of an author's texts. */
export class Ledger {
  readonly #kv: SyncKvStorage;

  constructor(kv: SyncKvStorage) {
    this.#kv = kv;
  }

  get deal(): LiveDeal | undefined {
    return this.#kv.get("deal");
  }

  create(deal: Deal, witnesses: AgentAddress[]): void {
    this.#kv.put("deal", { ...deal, witnesses, conversations: [], devices: [], movedAt: 0, lastPostAt: 0 });
  }

  close(now: number): void {
    if (this.deal) this.#kv.put("deal", { closedAt: now, ...this.deal });
  }

  /** Admits a group only if it consists of the two witnesses and `devices`, which has one device per user. */
  admit({ address, from, members }: Invitation, devices: AgentAddress[], now: number): boolean {
    const { deal } = this;
    if (deal === undefined || deal.closedAt !== undefined) return false;
    if (members.length !== 4 || ![...devices, ...deal.witnesses].every((one) => members.includes(one))) return false;
    if (deal.conversations.some((one) => one.address === address)) return true;
    const side = devices.indexOf(from);
    const begunBy = deal.users[side];
    if (deal.conversations.filter((one) => one.begunBy === begunBy).length >= CONVERSATIONS_PER_USER_MAX) return false;
    if (deal.current === undefined) Object.assign(deal, { current: address, devices: [...devices], movedAt: now });
    const changed = deal.users.filter((_, index) => devices[index] !== deal.devices[index]);
    // An invitation never ends a conversation. It only shows which device its sender is using.
    deal.devices[side] = from;
    deal.conversations.push({ address, devices, changed, begunBy, begunAt: now, stops: [] });
    this.#kv.put("deal", deal);
    return true;
  }

  /** Notes a post under its hash, so that an announced text is kept even if its author replaces it. */
  onPost(post: SeenPost, isCertified: boolean, now: number): Note {
    const { address, author, postId, hash, signedBy = [], storedBy = [] } = post;
    const known = this.#kv.get<Note>(`note/${address}/${hash}`);
    if (known && (known.certifiedAt !== undefined || !isCertified)) return known;
    const note: Note = { author, postId, hash, seenAt: known?.seenAt ?? now, receivedAt: known?.receivedAt };
    let announced = this.#kv.get<number>(`announced/${address}/${author}`) ?? 0;
    if (isCertified) {
      note.certifiedAt = now;
      note.firstSigners = [...new Set([author, ...signedBy, ...storedBy])];
      announced -= known?.json?.length ?? 0;
      // There is no event for a quota that was raised while the agent was asleep.
      this.onQuota({ kind: "quota", address, usedUpBy: null }, now);
    } else {
      const json = JSON.stringify(post.content);
      if (announced + json.length <= ANNOUNCED_LENGTH_MAX) note.json = json;
    }
    this.#kv.put(`announced/${address}/${author}`, announced + (note.json?.length ?? 0));
    this.#kv.put(`note/${address}/${hash}`, note);
    return note;
  }

  /**
   * Completes a note from `onPost` with the state of each side's device, and makes a certified post's conversation the
   * current one. It does not if either device is inactive, or a thief could end the owner's conversation. Nor does it
   * if the post has been pending since before the last move, because opening an old browser certifies such a post.
   */
  onChecked(address: Address, { hash, certifiedAt }: Note, checks: DeviceCheck[], receivedAt?: number): void {
    const { deal } = this;
    const note = this.#kv.get<Note>(`note/${address}/${hash}`);
    const conversation = deal?.conversations.find((one) => one.address === address);
    if (!deal || !conversation || !note || note.device !== undefined || note.certifiedAt !== certifiedAt) return;
    const side = conversation.devices.indexOf(note.author);
    // Lookups can complete out of order.
    const isLatest = certifiedAt !== undefined && certifiedAt >= deal.lastPostAt && note.seenAt >= deal.movedAt;
    if (isLatest && checks.every((check) => check === "ok")) {
      note.isReturn = conversation.hasCertified === true && address !== deal.current;
      // Only a first post needs the other user's signature, so a return says nothing about which device they use.
      if (address !== deal.current && !note.isReturn) deal.devices = [...conversation.devices];
      if (address !== deal.current) deal.movedAt = certifiedAt;
      deal.devices[side] = note.author;
      deal.current = address;
      deal.lastPostAt = certifiedAt;
    }
    if (certifiedAt !== undefined) conversation.hasCertified = true;
    this.#kv.put("deal", deal);
    this.#kv.put(`note/${address}/${hash}`, { ...note, device: checks[side], receivedAt });
  }

  /** Notes when an exhausted quota stopped a conversation, and when it resumed. The event repeats at every wake-up. */
  onQuota({ address, usedUpBy }: QuotaEvent, now: number): void {
    const { deal } = this;
    const stops = deal?.conversations.find((one) => one.address === address)?.stops ?? [];
    const running = stops.find(({ endedAt }) => endedAt === undefined);
    if (usedUpBy !== null && !running) stops.push({ device: usedUpBy, at: now });
    if (usedUpBy === null && running) running.endedAt = now;
    if (deal) this.#kv.put("deal", deal);
  }

  listNotes(address: Address): Note[] {
    const notes = Array.from(this.#kv.list<Note>({ prefix: `note/${address}/` }), ([, note]) => note);
    return notes.sort((a, b) => arrivalOf(a) - arrivalOf(b));
  }

  /**
   * Returns false if, before the acceptance, the deal was closed, the offer may have been withdrawn elsewhere, or its
   * device was retired, at `activeUntil`. The offer is still reliable then, but a thief may have made it.
   */
  didOfferStand(address: Address, offer: string, acceptance: string, activeUntil: number): boolean {
    const [first, last] = [offer, acceptance].map((hash) => this.#kv.get<Note>(`note/${address}/${hash}`));
    if ((last ? arrivalOf(last) : Infinity) > activeUntil) return false;
    const acceptedAt = last?.certifiedAt ?? Infinity;
    const isBetween = (time: number) => time >= (first ? arrivalOf(first) : 0) && time <= acceptedAt;
    const mayWithdraw = (note: Note) => note.device !== "retired" && isBetween(arrivalOf(note));
    const others = this.deal?.conversations.filter((one) => one.address !== address) ?? [];
    if (others.some((one) => isBetween(one.begunAt) || this.listNotes(one.address).some(mayWithdraw))) return false;
    return acceptedAt <= (this.deal?.closedAt ?? Infinity);
  }
}
