import { AcknowledgeError } from "../errors.js";
import { Rerun } from "../util/rerun.js";
import { isSilent, readingOf } from "./rows.js";
const SEEN = "threads/seen";
const SEEN_MAX = 2_048;
/** The newest hashes are always kept: such a post may just have been certified, and its delivery not be read yet. */
const SEEN_KEPT = 32;
export class Unread {
  #endpoint;
  #deliveries = new Map();
  #reads = new Rerun(() => this.#read());
  #seen = new Set();
  #nextSequence = 0;
  #stale = "all";
  constructor(endpoint) {
    this.#endpoint = endpoint;
  }
  take(change) {
    if (change.kind === "acknowledgment") this.#deliveries.delete(change.id);
    else if (change.kind === "unknown") this.#stale = "all";
    else if (change.kind === "note" && change.key === SEEN && this.#stale === "nothing") this.#stale = "seen";
  }
  read() {
    return this.#reads.run();
  }
  /** Acknowledges deliveries one by one, because a tab may have only so many requests open. */
  async acknowledge(deliveries) {
    for (const { id, acknowledge } of deliveries) {
      if (!this.#deliveries.has(id)) continue;
      await acknowledge().catch((thrown) => {
        // Another tab came first.
        if (!(thrown instanceof AcknowledgeError && thrown.code === "unknown-delivery")) throw thrown;
      });
      this.#deliveries.delete(id);
    }
  }
  /** Marks posts as read that may not be certified yet. */
  async see(hashes) {
    if (hashes.length === 0) return;
    await this.#endpoint.notes.update(SEEN, (seen = []) => {
      const open = new Set([...this.#endpoint.state.posts, ...this.#deliveries.values()].map(({ hash }) => hash));
      const needed = seen.filter((hash, at) => open.has(hash) || at >= seen.length - SEEN_KEPT);
      return [...new Set([...needed, ...hashes])].slice(-SEEN_MAX);
    });
  }
  async #read() {
    const stale = this.#stale;
    this.#stale = "nothing";
    try {
      if (stale !== "nothing") this.#seen = new Set(await this.#endpoint.notes.get(SEEN));
    } catch (thrown) {
      this.#stale = "all";
      throw thrown;
    }
    if (stale === "all") {
      this.#deliveries.clear();
      this.#nextSequence = 0;
    }
    for await (const { id, sequence, message, acknowledge } of this.#endpoint.inbox({ from: this.#nextSequence })) {
      const { address, author, hash, content } = message;
      const kind = { isSilent: isSilent(content), claimsCopy: readingOf(content).context?.copyOf !== undefined };
      this.#deliveries.set(id, { id, sequence, address, author, hash, acknowledge, ...kind });
      this.#nextSequence = sequence + 1;
    }
    return { deliveries: [...this.#deliveries.values()], seen: this.#seen };
  }
}
