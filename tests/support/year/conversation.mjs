// @ts-nocheck
// Simulates a conversation with two or three members. The core logic is in `MemberState.#sync`.
//
// A post is readable as soon as it is published (decision 0060). Posts are certified one at a time, and every member
// must sign and store each one. A member that is offline or has stopped reading therefore stalls the conversation, and
// the other members' posts queue up.

import { readContent } from "../../../web-client/ts/rules/content/read.ts";
import { ConclaveError } from "../../../web-client/ts/rules/errors.ts";
import { digestOf } from "./identity.mjs";
import { SECOND } from "./scheduler.mjs";

/** The engine's `STALL_WAIT_MS`. */
const STALL_MS = 30 * SECOND;

/** Creates a post that has no signatures yet. */
export function unsignedPost(author, postId, content) {
  const json = JSON.stringify(content);
  const hash = `pit_${digestOf(postId + json)}`;
  const at = readContent(content).context?.at;
  return { postId, hash, author, at, content, json, signedBy: [], storedBy: [] };
}

/** The state of a conversation as stored by the deployment. */
export class Topic {
  /** The announced posts, in the order in which the deployment stored their notices. */
  notices = [];
  /**
   * Whether any member dropped a post's notice because its author was blocked or over quota. That member may have
   * displayed a later post in place of the dropped one.
   */
  hasDroppedNotice = false;
  /** The posts in certification order. This differs from `notices` only if a member is dishonest. */
  published = [];
  /** A post whose author is withholding its proposal, which blocks the posts after it. */
  unproposed;
  hasLiar = false;
  /** The `MemberState` of the member that started the conversation and invited the others. */
  beginner;
  /**
   * Whether the conversation's secret exists yet. Only the first two members can derive it, and no post can be
   * published without it.
   */
  hasSecret = false;

  constructor(engines) {
    const sorted = engines.toSorted((one, other) => (one.address < other.address ? -1 : 1));
    this.members = sorted.map(({ address }) => address);
    this.address = `group:${sorted.map(({ identity }) => identity.agentName)}`;
    this.sides = sorted.map((engine) => new MemberState(engine, this));
  }
}

/** One member's local state for a conversation. */
class MemberState {
  /**
   * Starts as `unknown`, then becomes `invited` once the member has read the invitation, and `stored` once it has
   * signed or written a post. It is `forgotten` after the member forgets the conversation.
   */
  phase = "unknown";
  /** Whether this member has accepted the conversation or posted to it. */
  isAccepted = false;
  /** `read` if the engine is reading the conversation, or else the reason why not: `blocked`, `waits` or `used-up`. */
  verdict = "read";
  /** The time at which the verdict last became `read`, or `Infinity` while the verdict is anything else. */
  readSince = 0;
  /** The time at which this member's view of the conversation last changed. */
  changedAt = 0;
  /** The number of certified posts in this member's history. */
  certified = 0;
  /** This member's own posts that it has not yet seen certified. */
  unfinished = new Set();
  byKey = new Map();
  /**
   * The uncertified posts that this member has seen, in order of arrival, each mapped to its last reported progress.
   */
  open = new Map();
  #isForcedOverQuota = false;
  #usedUpBy = null;
  /** The other members that are known to have stopped reading because a quota is exhausted. */
  #fullMembers = new Set();
  #unpublished = [];
  /** The number of entries in `topic.notices` that this member has read. */
  #readNoticeCount = 0;
  /** The ids of all posts that this member has seen, whether pending or certified. */
  #knownPostIds = new Set();
  #isSyncDue = false;
  /**
   * The current wait for certification, if any: the post's `position`, the time at which the wait started (`since`),
   * and the last reported `waitingFor`.
   */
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

  /** Whether this member has signed the next post, in which case it completes that post regardless of quotas. */
  get isLocked() {
    return this.topic.published[this.certified]?.signedBy.includes(this.engine.address) === true;
  }

  send(content, postId, key) {
    const { engine } = this;
    const earlier = this.byKey.get(key);
    if (earlier !== undefined && JSON.stringify(earlier.content) !== JSON.stringify(content))
      throw new ConclaveError("idempotency-conflict", "the key was used for another content");
    if (earlier !== undefined) return earlier;
    if (engine.contacts.blocks(this) && !engine.contacts.isDeclined(this))
      throw new ConclaveError("blocked", "a member is blocked");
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

  /** This member's posts that have not been published to the deployment yet. */
  get unsent() {
    return [...this.#unpublished];
  }

  /** Stops or resumes reading the conversation on demand, as if the other member's quota were exhausted. */
  forceOverQuota(isForced) {
    this.#isForcedOverQuota = isForced;
    this.review();
  }

  /** Re-evaluates whether the engine reads the conversation, and emits events if the verdict has changed. */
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
   * Re-emits the events for all work in progress, as an engine does when it loads the conversation. An engine does not
   * persist which members have stopped reading because of a quota, so `#fullMembers` is cleared.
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
   * Publishes pending posts, reads the topic and advances certification. Returns whether the other members have
   * anything new to read.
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

  /**
   * Signs, stores and certifies the next post, as far as the other members' progress allows. Returns whether it made
   * any progress.
   */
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

  /** Emits a `stall` event when a post has been waiting for `STALL_MS`, and again when that wait changes or ends. */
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

  /** The result of `Endpoint.waitingFor`. `since` is undefined because the simulation has no backend timestamps. */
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
    // A proposed post replaces any different post that was announced with the same id.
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

  /** Returns a page of the history in the line format that `history.ts` parses. Exports use the same format. */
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
