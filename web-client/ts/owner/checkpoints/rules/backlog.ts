/** Tracks which conversations have posts that no checkpoint lists yet, and decides whose turn it is. Does no I/O. */
import type { Address } from "../../../rules/types.js";

/** One conversation's progress. Its identity tells a forgotten conversation from a later one at the same address. */
export interface CheckpointProgress {
  /** The number of certified posts. */
  posts: number;
  /** The number of posts that stored checkpoints list, or `undefined` until that has been read from the store. */
  watermark: number | undefined;
}

/** One turn in this many goes to the older conversations, so that a steady flow of posts cannot starve them. */
const OLDER_TURN = 4;

export class CheckpointBacklog {
  readonly #progress = new Map<Address, CheckpointProgress>();
  /** The conversations with a post that has just been certified, in the order of their turns. */
  readonly #recent = new Set<Address>();
  /** The conversations that may have been left behind earlier. They yield to new posts, which have more to lose. */
  readonly #older = new Set<Address>();
  #turns = 0;

  /** The conversation whose turn it is. */
  get next(): Address | undefined {
    const [recent] = this.#recent;
    const [older] = this.#older;
    return (this.#turns + 1) % OLDER_TURN === 0 ? (older ?? recent) : (recent ?? older);
  }

  /** The conversations in which a post has been certified since they were last up to date. */
  get recent(): Address[] {
    return [...this.#recent];
  }

  /** Returns a conversation's progress, and starts to track it if necessary. */
  progressOf(address: Address): CheckpointProgress {
    const progress = this.#progress.get(address) ?? { posts: 0, watermark: undefined };
    this.#progress.set(address, progress);
    return progress;
  }

  /** Returns whether `progress` still belongs to the conversation at `address`. */
  isCurrent(address: Address, progress: CheckpointProgress): boolean {
    return this.#progress.get(address) === progress;
  }

  /** Returns up to `limit` waiting conversations whose watermark is unknown, in the order of their turns. */
  unread(limit: number): Address[] {
    const waiting = [...this.#recent, ...this.#older];
    return waiting.filter((address) => this.progressOf(address).watermark === undefined).slice(0, limit);
  }

  /** Records a conversation's length. A further post never costs a conversation its place. */
  onLength(address: Address, posts: number, hasGrown: boolean): void {
    const progress = this.progressOf(address);
    progress.posts = posts;
    if (posts <= (progress.watermark ?? 0) || this.#recent.has(address)) return;
    if (hasGrown) this.#older.delete(address);
    (hasGrown ? this.#recent : this.#older).add(address);
  }

  /** Records how many posts the stored checkpoints list. */
  onWatermark(address: Address, watermark: number): void {
    const progress = this.progressOf(address);
    progress.watermark = watermark;
    if (watermark >= progress.posts) this.#leaveQueue(address);
  }

  /** Moves a conversation that is still waiting behind the others. */
  endTurn(address: Address): void {
    this.#turns += 1;
    for (const queue of [this.#recent, this.#older]) if (queue.delete(address)) queue.add(address);
  }

  forget(address: Address): void {
    this.#progress.delete(address);
    this.#leaveQueue(address);
  }

  #leaveQueue(address: Address): void {
    this.#recent.delete(address);
    this.#older.delete(address);
  }
}
