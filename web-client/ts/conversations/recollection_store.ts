/**
 * A write-behind cache for one conversation's `Recollection`, the record of which uncertified posts the user was shown.
 * That record must survive a reload and apply in all of the user's tabs. Most posts arrive together with their proposal
 * and are certified before the write is due, so they cause no write. Start at `show`.
 */
import { excerptText } from "../rules/display/excerpt.js";
import type { Address, AgentAddress, HistoryEntry } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { RECOLLECTION } from "../rules/conversation_keys.js";
import { only } from "./changes.js";
import type { LoadedConversation } from "./loader.js";
import { Recollection, type RecollectionEntry, type Tail } from "./rules/recollection.js";
import type { Row } from "./rules/types.js";
import { valueKey } from "./rules/value_key.js";
import type { Services } from "./services.js";

const WRITE_DELAY_MS = 1_000;

/** How many posts outside the view's window are read per batch. */
const POSTS_PER_READ = 32;

function tailOf({ rows, total, preview }: LoadedConversation, own: AgentAddress): Tail<Row> {
  const previewed = new Set(preview.map(({ hash }) => hash));
  const theirs = rows.filter(({ entry, author }) => entry === undefined && author !== own);
  return {
    total,
    pending: theirs.filter(({ hash }) => !previewed.has(hash)),
    preview: theirs.filter(({ hash }) => previewed.has(hash)),
  };
}

export class RecollectionStore {
  readonly #services: Services;
  readonly #address: Address;
  readonly #writes = new CoalescingTask(() => this.#write());
  #current = new Recollection();
  /** The record of shown posts as this tab last read it from the store or wrote it there. */
  #stored = this.#current;
  /**
   * Whether a write is in flight. The result of a concurrent read is ignored, because it may be from before or after
   * the write. The view reads again once the write has finished.
   */
  #isWriting = false;
  #cancelTimer: (() => void) | undefined;

  constructor(services: Services, address: Address) {
    this.#services = services;
    this.#address = address;
  }

  get current(): Recollection {
    return this.#current;
  }

  /**
   * Compares the posts that the view is about to show with those shown earlier, and records them. Call it for
   * everything that the view shows. Calls must not overlap.
   */
  async show(loaded: LoadedConversation): Promise<void> {
    const before = this.#stored;
    const entries = await loaded.source.recollectionOf(this.#address);
    if (entries === undefined) return;
    if (!this.#isWriting && this.#stored === before) this.#takeStored(entries, before);
    // Each certified post is compared only once, so this loop costs less than the engine has already spent on those
    // posts.
    for (let { start } = this.#current; start < loaded.total; { start } = this.#current) {
      const certified = await this.#postsFrom(start, loaded);
      if (certified.length === 0) break;
      if (start === this.#current.start) this.#current = this.#current.pass(certified);
    }
    if (this.#current.awaitsFirstPost) await this.#compareFirstPost(loaded);
    const tail = tailOf(loaded, this.#services.endpoint.address);
    const remembered = new Set(this.#current.uncertified);
    this.#current = this.#current.show(tail);
    // Persist the record immediately if it now includes a post that is only announced, because the page may close at
    // any moment. The write can wait for a post that is already proposed, because this member's engine has locked that
    // proposal.
    const isUrgent = ({ hash, progress }: Row): boolean => progress?.stage === "sent" && !remembered.has(hash);
    if ([...tail.pending, ...tail.preview].some(isUrgent)) void this.trySave();
    else this.#schedule();
  }

  /** Resolves once the pending writes have finished. */
  idle(): Promise<unknown> {
    return this.#writes.idle();
  }

  /**
   * Persists the recollection immediately, after applying an optional change. A failure is logged, and the write is
   * retried on the view's next read.
   */
  async trySave(change = (current: Recollection) => current): Promise<void> {
    this.#current = change(this.#current);
    await this.#writes.run().catch(this.#services.endpoint.log.onFailure("storing which posts were shown"));
  }

  /**
   * Merges the stored entries into the current recollection. Any difference from `expected` was written by another tab
   * or an earlier visit.
   */
  #takeStored(entries: readonly RecollectionEntry[] | undefined, expected: Recollection): void {
    this.#stored = new Recollection(entries);
    this.#current = this.#current.merge(expected, this.#stored);
  }

  async #compareFirstPost(loaded: LoadedConversation): Promise<void> {
    const oldest = loaded.total > 0 ? await this.#postsFrom(0, loaded) : [];
    const posts = [...oldest, ...loaded.entries, ...loaded.pending];
    const first = posts.find(({ author }) => author !== this.#services.endpoint.address);
    if (first !== undefined) this.#current = this.#current.compareFirstPost(first, excerptText(first.content));
  }

  async #postsFrom(start: number, { entries, total, source }: LoadedConversation): Promise<readonly HistoryEntry[]> {
    const index = start - (entries[0]?.position ?? total);
    if (index >= 0 && index < entries.length) return entries.slice(index);
    return (await source.history(this.#address, start, Math.min(total - start, POSTS_PER_READ))).entries;
  }

  get #isDirty(): boolean {
    return this.#current.differsFrom(this.#stored) && !this.#services.endpoint.state.connection.isReadOnly;
  }

  #schedule(): void {
    const { endpoint, closed } = this.#services;
    if (!this.#isDirty || closed.aborted) return this.#stopTimer();
    this.#cancelTimer ??= endpoint.clock.startTimer(() => void this.trySave(), WRITE_DELAY_MS);
    closed.addEventListener("abort", this.#stopTimer);
  }

  readonly #stopTimer = (): void => {
    this.#services.closed.removeEventListener("abort", this.#stopTimer);
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  };

  async #isForgotten(): Promise<boolean> {
    const { endpoint, catalog } = this.#services;
    const { posts, invitations } = await catalog.get();
    const isListed = posts.has(this.#address) || invitations.has(this.#address);
    return !isListed && !endpoint.state.posts.some(({ address }) => address === this.#address);
  }

  async #write(): Promise<void> {
    const { values, recollectionChanges } = this.#services;
    this.#stopTimer();
    if (!this.#isDirty) return;
    // `Endpoint.forget` must leave nothing behind.
    if (await this.#isForgotten()) this.#current = new Recollection();
    const before = this.#stored;
    const wanted = this.#current;
    const key = valueKey(RECOLLECTION, this.#address);
    this.#isWriting = true;
    try {
      const written = await values.update<RecollectionEntry[]>(key, (stored) => {
        const { entries } = new Recollection(stored).merge(before, wanted);
        return entries.length > 0 ? entries : undefined;
      });
      this.#takeStored(written, wanted);
      // Check again, because a `forget` in another tab can race with this write.
      if (written && (await this.#isForgotten())) await values.update(key, () => undefined);
    } finally {
      this.#isWriting = false;
    }
    // The write may have merged in another tab's entries, which the view needs to show.
    recollectionChanges.report(only(this.#address));
  }
}
