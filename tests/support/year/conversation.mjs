// @ts-nocheck
// Stands in for one member's side of a direct conversation. Start at `#sync`.
//
// A post can be read as soon as it is published (decision 0060). Posts are certified one at a time, and each needs the author, the
// other member and the author again. So a member that is away stops the conversation, and the other's posts pile up.

import { ConclaveError } from "../../../target/client-package/dist/rules/errors.js";
import { digestOf } from "./identity.mjs";

/** The steps of a published post. The author takes the first and the last. */
const [PROPOSED, SIGNED, CERTIFIED] = [1, 2, 3];

export class Side {
  /** The other member's `Side`. */
  other;
  /** How many posts are in this member's history. */
  certified = 0;
  /** While this is set, the member reads nothing, as when the other's quota is used up. */
  isOverQuota = false;
  /** This member's posts that are not certified here. */
  unfinished = new Set();
  byKey = new Map();
  #texts = new Set();
  #unpublished = [];
  /** How many of the published posts this member has read, and how many it knows to exist. */
  #read = 0;
  #head = 0;
  #isSyncDue = false;

  /** Both sides share `published`, the posts in the order in which the deployment has stored them. */
  constructor(engine, peer, published) {
    Object.assign(this, { engine, peer, published });
  }

  send(content, postId, key) {
    const { engine } = this;
    const earlier = this.byKey.get(key);
    if (earlier !== undefined && JSON.stringify(earlier.content) !== JSON.stringify(content))
      throw new ConclaveError("idempotency-conflict", "the key was used for another content");
    if (earlier !== undefined) return earlier;
    if (this.unfinished.size >= engine.world.limits.unfinishedPosts)
      throw new ConclaveError("certification-unavailable", "too many posts are unfinished", { retryable: true });
    const post = { postId, hash: `pit_${digestOf(postId)}`, author: engine.address, content, step: 0 };
    if (key !== undefined) this.byKey.set(key, post);
    this.#texts.add(content[0].text);
    this.unfinished.add(post);
    this.#unpublished.push(post);
    this.#report(post, "recorded");
    this.syncSoon();
    return post;
  }

  /** Whether this member has stored a post with this text. */
  has(text) {
    return this.#texts.has(text);
  }

  /** Whether this member knows that a published post is certified. */
  isCertified(post) {
    return this.published.indexOf(post) < this.certified;
  }

  /** Reports the posts in progress, as an engine does when it loads the conversation. */
  reportAll() {
    for (const post of this.published.slice(this.certified, this.#read)) this.#report(post, "sent");
    for (const post of this.#unpublished) this.#report(post, "recorded");
  }

  /** Learns how far the conversation goes. Until then, a stream that lags looks complete. */
  refreshHead() {
    this.#head = this.published.length;
  }

  get readState() {
    if (this.isOverQuota) return "over-quota";
    return this.engine.isOnline && this.#read >= this.#head ? "complete" : "behind";
  }

  syncSoon() {
    if (this.#isSyncDue || !this.engine.isOnline) return;
    this.#isSyncDue = true;
    const { time } = this.engine.world;
    time.after(time.tripMs(), () => {
      this.#isSyncDue = false;
      if (this.engine.forgotten.has(this.peer)) return;
      if (this.engine.isOnline && !this.isOverQuota && this.#sync()) this.other.syncSoon();
    });
  }

  /** Publishes, reads, and takes this member's next steps. Returns whether the other member has something new to read. */
  #sync() {
    const { engine, published } = this;
    let hasNews = this.#unpublished.length > 0;
    for (const post of this.#unpublished.splice(0)) {
      published.push(post);
      engine.world.notePublished(post, this.peer);
    }
    while (this.#read < published.length) this.#report(published[this.#read++], "sent");
    for (let post; (post = published[this.certified]); ) {
      const isOwn = post.author === engine.address;
      if (isOwn ? post.step === 0 || post.step === SIGNED : post.step === PROPOSED) {
        post.step += 1;
        hasNews = true;
      }
      if (post.step < CERTIFIED) break;
      this.certified += 1;
      if (isOwn) this.unfinished.delete(post);
      else engine.deliver(post);
      this.#report(post, "certified");
    }
    return hasNews;
  }

  #report({ postId, hash, author, content }, stage) {
    const signers = stage === "certified" ? [this.engine.address, this.peer] : [];
    const progress = { stage, signedBy: signers, storedBy: signers, signaturesNeeded: 2, votesNeeded: 2 };
    this.engine.emit({
      kind: "post",
      address: this.peer,
      postId,
      hash,
      author,
      content: JSON.stringify(content),
      ...progress,
    });
  }

  /** A page of the history, in the lines that `history.ts` parses. */
  page({ start, end = [this.certified, 0], limit }) {
    const members = [this.engine.identity, this.other.engine.identity];
    const named = start.post && this.published.slice(0, end[0]).findIndex(({ postId }) => postId === start.post);
    if (named === -1) throw new ConclaveError("not-found", "the history has no such post");
    const from = named ?? start.cursor?.[0] ?? Math.min(start.position, end[0]);
    const records = this.published
      .slice(from, Math.min(from + limit, end[0]))
      .map(({ author, hash, postId, content }) => {
        const postIntent = {
          authorAgentId: members.find(({ address }) => address === author).agentId,
          postId,
          content,
        };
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
