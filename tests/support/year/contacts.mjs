// @ts-nocheck
// Simulates an engine's contact statuses and storage quotas (decision 0024), which determine whether it reads a
// conversation. The entry point is `verdictOn`.
//
// As in `crates/conversation/src/engine/contacts/`, both apply per party: either a user with all their devices, or a
// standalone agent.

import { DAY } from "./scheduler.mjs";

/** The number of days it takes for a known party's quota to grow to twice its initial size. */
const GROWTH_DAYS = 32;

export class Contacts {
  /** The status chosen for each agent, `known` or `blocked`, keyed by address. */
  choices = new Map();
  /** The time at which the verdicts of all conversations were last re-evaluated. */
  changedAt = 0;
  #engine;
  /**
   * Storage usage per party. `bytes` is the size of the party's certified posts, `agreed` is the part of that size that
   * the endpoint's owner has exempted from the quota, and `since` is the day on which the party became known.
   */
  #usage = new Map();
  /** The signed groups that were invitations when their sender was blocked. They stay so after an unblock. */
  #signedInvitations = new WeakSet();
  #isReviewDue = false;

  constructor(engine) {
    this.#engine = engine;
  }

  contactStatusOf(agent) {
    const party = this.#partyOf(agent);
    let status = party === this.#partyOf(this.#engine.address) ? "known" : "stranger";
    for (const [other, choice] of this.choices)
      if (status !== "blocked" && this.#partyOf(other) === party) status = choice;
    return status;
  }

  /**
   * Returns whether a stranger or a blocked agent started the conversation, and this member has neither accepted it nor
   * replied.
   */
  isFromStranger(side) {
    const isUnanswered = (side.phase === "invited" || side.phase === "stored") && !side.isAccepted;
    if (!isUnanswered) return false;
    return this.#signedInvitations.has(side) || this.contactStatusOf(side.topic.beginner.engine.address) !== "known";
  }

  isInvitation(side) {
    return this.isFromStranger(side) && this.contactStatusOf(side.topic.beginner.engine.address) !== "blocked";
  }

  /** Returns whether a stored group was still an invitation when its sender was blocked. */
  isDeclined(side) {
    return this.#signedInvitations.has(side) && this.isFromStranger(side) && !this.isInvitation(side);
  }

  /**
   * Returns whether the conversation is stopped because one of its members is blocked. Blocking a member does not stop
   * a group that this member has joined.
   */
  blocks(side) {
    if (this.isDeclined(side)) return true;
    const mayStop = side.isDirect || side.phase !== "stored";
    return mayStop && side.others.some((member) => this.contactStatusOf(member) === "blocked");
  }

  /**
   * Decides whether the engine reads the conversation, and returns the `verdict`. If it is `used-up`, `usedUpBy` is the
   * agent whose quota is exhausted. Quotas are checked between posts.
   */
  verdictOn(side) {
    if (this.blocks(side)) return { verdict: "blocked" };
    if (side.phase === "unknown" || side.isLocked) return { verdict: "read" };
    const isNew = side.phase === "invited";
    if (isNew && !this.#engine.admitsAll && this.isInvitation(side)) return { verdict: "waits" };
    const author = side.topic.published[side.certified - 1]?.author ?? side.topic.beginner?.engine.address;
    if (author === undefined || this.#remainingQuota(author) > 0) return { verdict: "read" };
    const isStranger = this.contactStatusOf(author) === "stranger";
    this.#engine.world.noteLimit(isStranger ? "strangerBytes" : "knownBytes");
    if (!isStranger) this.#reviewTomorrow();
    return isNew && this.isInvitation(side) ? { verdict: "waits" } : { verdict: "used-up", usedUpBy: author };
  }

  hasRoomForNotice(post, side) {
    if (this.contactStatusOf(post.author) === "blocked") return false;
    const others = [...side.open.keys()].filter(({ author }) => author === post.author);
    return [post, ...others].reduce((sum, { json }) => sum + json.length, 0) <= this.#remainingQuota(post.author);
  }

  /** Charges a certified post to its author's quota. */
  charge({ author, json }, side) {
    this.#usageOf(author).bytes += json.length;
    if (this.#remainingQuota(author) > 0) side.review();
    else this.#review();
  }

  /** Accepts the conversation and marks its members as known, as posting to it or calling `Endpoint.accept` does. */
  accept(side) {
    const strangers = side.others.filter((one) => !this.choices.has(one) && this.contactStatusOf(one) !== "blocked");
    if (side.isAccepted && strangers.length === 0) return;
    side.isAccepted = true;
    if (side.phase === "unknown") side.syncSoon();
    for (const member of strangers) this.#set(member, "known");
    this.#review();
  }

  /**
   * Applies the choice `accept`, `block` or `unblock`. The last two target an agent, so for them `side` is the direct
   * conversation with that agent.
   */
  choose(choice, side) {
    const party = this.#partyOf(side.others[0]);
    for (const other of choice === "block" ? this.#engine.sides.values() : [])
      if (other.phase === "stored" && this.isInvitation(other)) {
        const isTheirs = this.#partyOf(other.topic.beginner.engine.address) === party;
        if (isTheirs && !other.isDirect) this.#signedInvitations.add(other);
      }
    if (choice === "block" && party !== this.#partyOf(this.#engine.address)) this.#set(side.others[0], "blocked");
    if (choice !== "block" && side.isDirect)
      for (const agent of this.choices.keys()) if (this.#partyOf(agent) === party) this.#set(agent, "known");
    if (choice === "accept") {
      this.accept(side);
      for (const member of side.others)
        if (this.#remainingQuota(member) <= 0) this.#usageOf(member).agreed = this.#usageOf(member).bytes;
    }
    this.#review();
  }

  forget(agent, side, bars) {
    if (bars || this.choices.get(agent) !== "blocked") this.choices.delete(agent);
    for (const { author, json } of side.history) this.#usageOf(author).bytes -= json.length;
    this.#review();
  }

  #set(agent, choice) {
    this.choices.set(agent, choice);
    this.#usageOf(agent).since ??= this.#today;
  }

  #review() {
    this.changedAt = this.#engine.world.time.now;
    for (const side of this.#engine.sides.values()) side.review();
  }

  #reviewTomorrow() {
    if (this.#isReviewDue) return;
    this.#isReviewDue = true;
    const { time } = this.#engine.world;
    time.after(DAY - (time.now % DAY), () => {
      this.#isReviewDue = false;
      this.#review();
    });
  }

  /** Returns the number of bytes left in an agent's quota. */
  #remainingQuota(agent) {
    if (agent === this.#engine.address) return Infinity;
    const { knownBytes, strangerBytes } = this.#engine.world.limits;
    const { bytes, agreed, since = this.#today } = this.#usageOf(agent);
    if (this.contactStatusOf(agent) === "stranger") return strangerBytes - bytes;
    return agreed + knownBytes * (1 + (this.#today - since) / GROWTH_DAYS) - bytes;
  }

  #usageOf(agent) {
    const party = agent === this.#engine.address ? agent : this.#partyOf(agent);
    if (!this.#usage.has(party)) this.#usage.set(party, { bytes: 0, agreed: 0 });
    return this.#usage.get(party);
  }

  #partyOf(agent) {
    return this.#engine.world.engines.get(agent).identity.user ?? agent;
  }

  get #today() {
    return Math.floor(this.#engine.world.time.now / DAY);
  }
}
