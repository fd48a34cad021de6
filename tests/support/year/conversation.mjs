// @ts-nocheck
// Stands in for a conversation of two or three members. Start at `MemberState.#sync`.
//
// A post can be read as soon as it is published (decision 0060). Posts are certified one at a time, and every member
// must sign and store each. So a member that is away, or does not read, stops the conversation, and the others' posts
// pile up.

import { readContent } from "../../../web-client/ts/rules/content/read.ts";
import { ConclaveError } from "../../../web-client/ts/rules/errors.ts";
import { digestOf } from "./identity.mjs";
import { SECOND } from "./scheduler.mjs";

/** The engine's `STALL_WAIT_MS`. */
const STALL_MS = 30 * SECOND;

/** A post that nobody has signed yet. */
export function unsignedPost(author, postId, content) {
  const json = JSON.stringify(content);
  const hash = `pit_${digestOf(postId + json)}`;
  const at = readContent(content).context?.at;
  return { postId, hash, author, at, content, json, signedBy: [], storedBy: [] };
}

/** What the deployment has of a conversation. */
export class Topic {
  /** The announced posts, in the order in which the deployment has stored their notices. */
  notices = [];
  /** Whether a member had no room for a notice. It may then have shown a later post in that one's place. */
  hasDroppedNotice = false;
  /** The posts, in the order in which they are certified. Only a liar makes them differ from the notices. */
  published = [];
  /** A post that its author does not propose yet. Those behind it wait. */
  unproposed;
  hasLiar = false;
  /** The `MemberState` that has invited the others. */
  beginner;
  /** Only the first two members can make the secret, and no post leaves without it. */
  hasSecret = false;

  constructor(engines) {
    const sorted = engines.toSorted((one, other) => (one.address < other.address ? -1 : 1));
    this.members = sorted.map(({ address }) => address);
    this.address = `group:${sorted.map(({ identity }) => identity.agentName)}`;
    this.sides = sorted.map((engine) => new MemberState(engine, this));
  }
}

/** One member's part of a conversation. */
class MemberState {
  /**
   * `unknown`; `invited` when it has read the invitation; `stored` when it has signed or written a post; `forgotten`.
   */
  phase = "unknown";
  /** Whether the owner has accepted it, or posted to it. */
  isAccepted = false;
  /** `read`, or why the engine does not read it: `blocked`, `waits` or `used-up`. */
  verdict = "read";
  /** When the verdict last became `read`. It is `Infinity` during any other. */
  readSince = 0;
  /** When the member last learned anything about the conversation. */
  changedAt = 0;
  /** How many posts are in this member's history. */
  certified = 0;
  /** This member's posts that are not certified here. */
  unfinished = new Set();
  byKey = new Map();
  /** The uncertified posts that this member has met, in that order, each with its last reported progress. */
  open = new Map();
  #isForcedOverQuota = false;
  #usedUpBy = null;
  /** The members that this one knows to have a used-up quota. */
  #fullMembers = new Set();
  #unpublished = [];
  /** How many of the notices this member has read. */
  #readNoticeCount = 0;
  /** The ids of the open and the certified posts. */
  #knownPostIds = new Set();
  #isSyncDue = false;
  /** The post that this member has waited for `since` a time, and the `waits` that it has reported. */
  #stall;

  constructor(engine, topic) {
    this.engine = engine;
    this.topic = topic;
    this.others = topic.members.filter((member) => member !== engine.address);
    this.isDirect = this.others.length === 1;
    this.address = this.isDirect ? this.others[0] : topic.address;
  }

  get history() {
    return this.topic.published.slice(0, this.certified);
  }

  /** Whether this member has signed the next post. That post is finished whatever the quotas say. */
  get isLocked() {
    return this.topic.published[this.certified]?.signedBy.includes(this.engine.address) === true;
  }

  send(content, postId, key) {
    const { engine } = this;
    const earlier = this.byKey.get(key);
    if (earlier !== undefined && JSON.stringify(earlier.content) !== JSON.stringify(content))
      throw new ConclaveError("idempotency-conflict", "the key was used for another content");
    if (earlier !== undefined) return earlier;
    if (engine.contacts.blocks(this)) throw new ConclaveError("blocked", "a member is blocked");
    if (this.unfinished.size >= engine.world.limits.unfinishedPosts) {
      engine.world.noteLimit("unfinishedPosts");
      throw new ConclaveError("certification-unavailable", "too many posts are unfinished", { retryable: true });
    }
    const post = unsignedPost(engine.address, postId, content);
    if (key !== undefined) this.byKey.set(key, post);
    this.phase = "stored";
    this.unfinished.add(post);
    this.#unpublished.push(post);
    engine.contacts.accept(this);
    this.#report(post, "recorded");
    this.syncSoon();
    return post;
  }

  /** This member's posts that the deployment lacks. */
  get unsent() {
    return [...this.#unpublished];
  }

  /** Stops or resumes the reading at a chosen moment, as if the other member's quota were used up. */
  forceOverQuota(isForced) {
    this.#isForcedOverQuota = isForced;
    this.review();
  }

  /** Decides again whether the conversation is read, and reports a change. */
  review() {
    const { engine, address } = this;
    const { verdict, usedUpBy = null } = this.#isForcedOverQuota
      ? { verdict: "used-up", usedUpBy: this.others[0] }
      : engine.contacts.verdictOn(this);
    if (verdict === this.verdict) return;
    const wasWaiting = this.verdict === "waits";
    const wasUsedUp = this.verdict === "used-up";
    this.verdict = verdict;
    this.#usedUpBy = usedUpBy;
    this.changedAt = engine.world.time.now;
    this.readSince = verdict === "read" ? engine.world.time.now : Infinity;
    engine.world.noteVerdict(this);
    if (wasWaiting || verdict === "waits") engine.emit({ ...this.invitation, kind: "invitation" });
    if (wasUsedUp || verdict === "used-up") engine.emit({ kind: "quota", address, usedUpBy });
    for (const side of this.topic.sides) side.syncSoon();
  }

  get invitation() {
    const { beginner, members } = this.topic;
    return { address: this.address, from: beginner.engine.address, members, isWaiting: this.verdict === "waits" };
  }

  /**
   * Reports the work in progress, as an engine does when it loads the conversation. It has not stored which members are
   * full.
   */
  reportAll() {
    const { engine, address } = this;
    this.#fullMembers.clear();
    this.#stall = undefined;
    if (this.verdict === "waits") engine.emit({ ...this.invitation, kind: "invitation" });
    if (this.verdict === "used-up") engine.emit({ kind: "quota", address, usedUpBy: this.#usedUpBy });
    for (const [post, progress] of this.open) this.#emitPost(post, progress);
    this.#reviewStall();
  }

  syncSoon() {
    if (this.#isSyncDue || !this.engine.isOnline) return;
    this.#isSyncDue = true;
    const { time } = this.engine.world;
    time.after(time.tripMs(), () => {
      this.#isSyncDue = false;
      if (this.phase === "forgotten" || !this.engine.isOnline || !this.#sync()) return;
      for (const side of this.topic.sides) if (side !== this) side.syncSoon();
    });
  }

  /**
   * Publishes, reads, and takes this member's next steps. Returns whether the other members have something new to read.
   */
  #sync() {
    const { topic } = this;
    let hasNews = topic.beginner === undefined && this.phase === "stored";
    if (hasNews) topic.beginner = this;
    if (topic.beginner === undefined) return false;
    if (this.phase === "unknown") {
      this.phase = "invited";
      this.changedAt = this.engine.world.time.now;
      this.review();
      if (this.engine.contacts.isInvitation(this)) this.engine.tellViews(this, "invitation");
    }
    if (!topic.hasSecret && this.verdict === "read" && topic.sides.indexOf(this) < 2) hasNews = topic.hasSecret = true;
    if (topic.hasSecret && this.#publish()) hasNews = true;
    while (this.verdict === "read" && this.#advance()) hasNews = true;
    if (this.verdict === "read") this.#readNotices();
    this.#reviewStall();
    return hasNews;
  }

  #publish() {
    const posts = this.#unpublished.splice(0);
    for (const post of posts) {
      this.topic.notices.push(post);
      this.topic.published.push(post);
      this.engine.world.notePublished(post, this);
      this.#report(post, "sent");
    }
    return posts.length > 0;
  }

  /** Signs, stores and certifies the next post, as far as the others allow. Returns whether it has done anything. */
  #advance() {
    const { engine, topic } = this;
    const post = topic.published[this.certified];
    if (post === undefined || post === topic.unproposed) return false;
    if (post.signedBy.length === 0 && post.author !== engine.address) return false;
    const add = (members) => !members.includes(engine.address) && members.push(engine.address) > 0;
    const isComplete = (members) => members.length === topic.members.length;
    const hasSigned = add(post.signedBy);
    const hasStored = isComplete(post.signedBy) && add(post.storedBy);
    this.phase = "stored";
    this.#report(post, isComplete(post.signedBy) ? "stored" : "proposed");
    if (isComplete(post.storedBy)) this.#certify(post);
    return hasSigned || hasStored || isComplete(post.storedBy);
  }

  #certify(post) {
    const { engine, address } = this;
    const position = this.certified++;
    const page = this.page({ start: { position }, limit: 1 });
    engine.tellViews(this, "record", { position, entry: page.slice(page.indexOf("\n") + 1) });
    this.unfinished.delete(post);
    if (post.author !== engine.address) engine.deliver(post, this);
    this.#report(post, "certified");
    this.open.delete(post);
    for (const member of this.#fullMembers) engine.emit({ kind: "member-full", address, member, isFull: false });
    this.#fullMembers.clear();
    engine.contacts.charge(post, this);
  }

  #readNotices() {
    const { engine, topic, address } = this;
    for (; this.#readNoticeCount < topic.notices.length; this.#readNoticeCount++) {
      const post = topic.notices[this.#readNoticeCount];
      if (this.#knownPostIds.has(post.postId)) continue;
      if (engine.contacts.hasRoomForNotice(post, this)) this.#report(post, "sent");
      else topic.hasDroppedNotice = true;
    }
    for (const side of topic.sides) {
      const member = side.engine.address;
      if (side.verdict !== "used-up" || side.certified < this.certified || this.#fullMembers.has(member)) continue;
      this.#fullMembers.add(member);
      engine.emit({ kind: "member-full", address, member, isFull: true });
    }
  }

  /** Reports a post that has waited for `STALL_MS`, and the end of that wait. */
  #reviewStall() {
    const { engine, address } = this;
    const { time } = engine.world;
    const isWaiting = this.isLocked || this.unfinished.size > 0;
    const before = this.#stall;
    if (!isWaiting) this.#stall = undefined;
    else if (before?.position !== this.certified) {
      const stall = { position: this.certified, since: time.now, waitingFor: null };
      this.#stall = stall;
      time.after(STALL_MS, () => this.#stall === stall && this.phase === "stored" && this.#reviewStall());
    }
    const waits = time.now >= this.#stall?.since + STALL_MS ? this.#describeWait() : null;
    if (JSON.stringify(waits) === JSON.stringify(before?.waitingFor ?? null)) return;
    if (this.#stall) this.#stall.waitingFor = waits;
    engine.emit({ kind: "stall", address, waitingFor: waits });
  }

  /** The answer of `Endpoint.waitingFor`. The stand-in keeps none of the backend's times. */
  get awaited() {
    if (this.verdict !== "read" || this.open.size === 0) return undefined;
    const next = this.topic.published[this.certified];
    const isAnnounced = this.open.get(next)?.stage === "sent" && next.author !== this.engine.address;
    const waits = isAnnounced ? { for: "proposal", missing: [next.author] } : this.#describeWait();
    return { members: waits.missing, for: waits.for, since: undefined };
  }

  #describeWait() {
    const next = this.topic.published[this.certified];
    const { stage, signedBy = [], storedBy } = this.open.get(next) ?? {};
    const behindAnother = this.unfinished.size > 0 && this.open.has(next) && !this.unfinished.has(next);
    if (behindAnother && stage === "sent") return { for: "proposal", missing: [next.author], behindAnother };
    const heard = stage === "stored" ? storedBy : signedBy;
    const missing = this.others.filter((member) => !heard.includes(member));
    return { for: stage === "stored" ? "votes" : "signatures", missing, behindAnother };
  }

  #report(post, stage) {
    const before = this.open.get(post);
    const isProposed = stage !== "recorded" && stage !== "sent";
    const signedBy = isProposed ? [...post.signedBy] : [];
    const storedBy = isProposed ? [...post.storedBy] : [];
    const countOf = (progress) => progress.signedBy.length + progress.storedBy.length;
    const progress = { stage, signedBy, storedBy };
    if (before?.stage === stage && countOf(before) === countOf(progress)) return;
    if (before === undefined && post.author !== this.engine.address)
      this.engine.tellViews(this, "arrival", { hash: post.hash, at: 0 });
    // A proposal takes the place of another text that was announced under its id.
    if (before === undefined && this.#knownPostIds.has(post.postId))
      this.open = new Map(this.open.entries().map(([one, last]) => [one.postId === post.postId ? post : one, last]));
    this.#knownPostIds.add(post.postId);
    this.open.set(post, progress);
    this.changedAt = this.engine.world.time.now;
    this.#emitPost(post, progress);
    if (stage === "recorded") this.#reviewStall();
  }

  #emitPost({ postId, hash, author, json }, progress) {
    const { length } = this.topic.members;
    const needed = { signaturesNeeded: length, votesNeeded: length, isSigning: false };
    const { address } = this;
    this.engine.emit({ kind: "post", address, postId, hash, author, content: json, ...progress, ...needed });
  }

  /** A page of the history, in the lines that `history.ts` parses. An export has the same lines. */
  page({ start, end = [this.certified, 0], limit }) {
    const { published, sides } = this.topic;
    const members = sides.map(({ engine }) => engine.identity);
    const named = start.post && published.slice(0, end[0]).findIndex(({ postId }) => postId === start.post);
    if (named === -1) throw new ConclaveError("not-found", "the history has no such post");
    const from = named ?? start.cursor?.[0] ?? Math.min(start.position, end[0]);
    const records = published.slice(from, Math.min(from + limit, end[0])).map(({ author, hash, postId, content }) => {
      const postIntent = { authorAgentId: members.find(({ address }) => address === author).agentId, postId, content };
      const recordCore = { action: { postIntent, postIntentHash: hash } };
      return {
        kind: "certified_record",
        actionCertifiedRecord: { recordCore, actionCertificate: { signatures: [] } },
        durabilityCertificate: { votes: [] },
      };
    });
    const head = { end, head: null, from: [from, 0], next: [from + records.length, 0] };
    const descriptor = { members: members.map(({ card }) => card) };
    return [head, descriptor, ...records].map((line) => JSON.stringify(line)).join("\n");
  }
}
