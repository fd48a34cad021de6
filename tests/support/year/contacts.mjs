// @ts-nocheck
// Stands in for an engine's standings and storage quotas (decision 0024), which decide whether it reads a conversation.
// Start at `verdictOn`.
//
// As in `crates/conversation/src/engine/contacts/`, they hold for a party: a user with all her devices, or a program.

import { DAY } from "./scheduler.mjs";

/** A known party's quota doubles in this many days. */
const GROWTH_DAYS = 32;

export class Contacts {
  /** By agent: `known` or `blocked`. */
  choices = new Map();
  /** When it last decided about all conversations. */
  changedAt = 0;
  #engine;
  /**
   * By party: the `bytes` of its certified posts, those that the owner has `agreed` to, and the day `since` which it is
   * known.
   */
  #usage = new Map();
  #isReviewDue = false;

  constructor(engine) {
    this.#engine = engine;
  }

  contactStatusOf(agent) {
    const party = this.#partyOf(agent);
    let standing = party === this.#partyOf(this.#engine.address) ? "known" : "stranger";
    for (const [other, choice] of this.choices)
      if (standing !== "blocked" && this.#partyOf(other) === party) standing = choice;
    return standing;
  }

  /**
   * Whether a stranger or a blocked agent has begun the conversation, and the owner has neither accepted nor answered
   * it.
   */
  isFromStranger(side) {
    const isUnanswered = (side.phase === "invited" || side.phase === "stored") && !side.isAccepted;
    return isUnanswered && this.contactStatusOf(side.topic.beginner.engine.address) !== "known";
  }

  isInvitation(side) {
    return this.isFromStranger(side) && this.contactStatusOf(side.topic.beginner.engine.address) !== "blocked";
  }

  /** A group that has begun outlasts a block. */
  blocks(side) {
    const mayStop = side.isDirect || side.phase !== "stored";
    return mayStop && side.others.some((member) => this.contactStatusOf(member) === "blocked");
  }

  /**
   * Returns the `verdict`, and with `used-up` the agent that it is `usedUpBy`. A quota is checked between two posts.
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

  /** Counts a certified post. */
  charge({ author, json }, side) {
    this.#usageOf(author).bytes += json.length;
    if (this.#remainingQuota(author) > 0) side.review();
    else this.#review();
  }

  /** Makes all members known, as a post or `Endpoint.accept` does. */
  accept(side) {
    const strangers = side.others.filter((one) => !this.choices.has(one) && this.contactStatusOf(one) !== "blocked");
    if (side.isAccepted && strangers.length === 0) return;
    side.isAccepted = true;
    if (side.phase === "unknown") side.syncSoon();
    for (const member of strangers) this.#set(member, "known");
    this.#review();
  }

  /** Applies `accept`, `block` or `unblock`. The last two name an agent, and so its direct conversation. */
  choose(choice, side) {
    const party = this.#partyOf(side.others[0]);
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

  forget(agent, side) {
    this.choices.delete(agent);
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

  /** The bytes that are left of an agent's quota. */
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
