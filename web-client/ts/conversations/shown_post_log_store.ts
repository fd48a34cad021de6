/**
 * A write-behind cache for one conversation's `ShownPostLog`, the record of which uncertified posts the user was shown.
 * That record must survive a reload and apply in all of the user's tabs. Most posts arrive together with their proposal
 * and are certified before the write is due, so they cause no write. Start at `recordShown`.
 */
import { excerptText } from "../rules/display/excerpt.js";
import type { Address, AgentAddress, HistoryEntry } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { SHOWN_LOG_PREFIX } from "../rules/conversation_keys.js";
import { matchAddress } from "./change_notifier.js";
import type { LoadedConversation } from "./loader.js";
import { ShownPostLog, type ShownPostLogEntry, type UncertifiedPostTail } from "./rules/shown_post_log.js";
import type { Row } from "./rules/types.js";
import { conversationValueKey } from "./rules/conversation_key.js";
import type { ViewServices } from "./view_services.js";
import { internalsOf } from "../endpoint/internals.js";

const WRITE_DELAY_MS = 1_000;

/** How many posts outside the view's window are read per batch. */
const POSTS_PER_READ = 32;

function toUncertifiedTail({ rows, total, preview }: LoadedConversation, own: AgentAddress): UncertifiedPostTail<Row> {
  const previewed = new Set(preview.map(({ hash }) => hash));
  const theirs = rows.filter(({ entry, author }) => entry === undefined && author !== own);
  return {
    total,
    pending: theirs.filter(({ hash }) => !previewed.has(hash)),
    preview: theirs.filter(({ hash }) => previewed.has(hash)),
  };
}

export class ShownPostLogStore {
  readonly #services: ViewServices;
  readonly #address: Address;
  readonly #writes = new CoalescingTask(() => this.#write());
  #current = new ShownPostLog();
  /** The record of shown posts as this tab last read it from the store or wrote it there. */
  #stored = this.#current;
  /**
   * Whether a write is in flight. The result of a concurrent read is ignored, because it may be from before or after
   * the write. The view reads again once the write has finished.
   */
  #isWriting = false;
  #cancelTimer: (() => void) | undefined;

  constructor(services: ViewServices, address: Address) {
    this.#services = services;
    this.#address = address;
  }

  get current(): ShownPostLog {
    return this.#current;
  }

  /**
   * Compares the posts that the view is about to show with those shown earlier, and records them. Call it for
   * everything that the view shows. Calls must not overlap.
   */
  async recordShown(loaded: LoadedConversation): Promise<void> {
    const before = this.#stored;
    const entries = await loaded.source.loadShownLog(this.#address);
    if (entries === undefined) return;
    if (!this.#isWriting && this.#stored === before) this.#mergeStored(entries, before);
    // Each certified post is compared only once, so this loop costs less than the engine has already spent on those
    // posts.
    for (let { start } = this.#current; start < loaded.total; { start } = this.#current) {
      const certified = await this.#readPostsFrom(start, loaded);
      if (certified.length === 0) break;
      if (start === this.#current.start) this.#current = this.#current.reconcileWithCertified(certified);
    }
    if (this.#current.awaitsFirstPost) await this.#reconcileWithFirstPost(loaded);
    const tail = toUncertifiedTail(loaded, this.#services.endpoint.address);
    const remembered = new Set(this.#current.uncertifiedHashes);
    this.#current = this.#current.recordShown(tail);
    // Persist the record immediately if it now includes a post that is only announced, because the page may close at
    // any moment. The write can wait for a post that is already proposed, because this member's engine has locked that
    // proposal.
    const isUrgent = ({ hash, progress }: Row): boolean => progress?.stage === "sent" && !remembered.has(hash);
    if ([...tail.pending, ...tail.preview].some(isUrgent)) void this.trySave();
    else this.#scheduleWrite();
  }

  /** Returns whether another tab or an earlier visit has stored entries, which `recordShown` would compare. */
  async hasStoredEntries(): Promise<boolean> {
    const source = await this.#services.sources.waitForVerified();
    return Boolean((await source.loadShownLog(this.#address))?.length);
  }

  /** Resolves once the pending writes have finished. */
  waitForWrites(): Promise<unknown> {
    return this.#writes.whenIdle();
  }

  /**
   * Persists the entries immediately, after applying an optional change. A failure is logged, and the write is
   * retried on the view's next read.
   */
  async trySave(change = (current: ShownPostLog) => current): Promise<void> {
    this.#current = change(this.#current);
    await this.#writes
      .run()
      .catch(internalsOf(this.#services.endpoint).log.failureHandler("storing which posts were shown"));
  }

  /**
   * Merges the stored entries into the current log. Any difference from `expected` was written by another tab
   * or an earlier visit.
   */
  #mergeStored(entries: readonly ShownPostLogEntry[] | undefined, expected: ShownPostLog): void {
    this.#stored = new ShownPostLog(entries);
    this.#current = this.#current.merge(expected, this.#stored);
  }

  async #reconcileWithFirstPost(loaded: LoadedConversation): Promise<void> {
    const oldest = loaded.total > 0 ? await this.#readPostsFrom(0, loaded) : [];
    const posts = [...oldest, ...loaded.entries, ...loaded.pending];
    const first = posts.find(({ author }) => author !== this.#services.endpoint.address);
    if (first !== undefined) this.#current = this.#current.reconcileWithFirstPost(first, excerptText(first.content));
  }

  async #readPostsFrom(
    start: number,
    { entries, total, source }: LoadedConversation,
  ): Promise<readonly HistoryEntry[]> {
    const index = start - (entries[0]?.position ?? total);
    if (index >= 0 && index < entries.length) return entries.slice(index);
    return (await source.history(this.#address, start, Math.min(total - start, POSTS_PER_READ))).entries;
  }

  get #isDirty(): boolean {
    return this.#current.differsFrom(this.#stored) && this.#services.endpoint.state.connection.reason !== "read-only";
  }

  #scheduleWrite(): void {
    const { endpoint, closed } = this.#services;
    if (!this.#isDirty || closed.aborted) return this.#stopTimer();
    this.#cancelTimer ??= internalsOf(endpoint).clock.startTimer(() => void this.trySave(), WRITE_DELAY_MS);
    closed.addEventListener("abort", this.#stopTimer);
  }

  readonly #stopTimer = (): void => {
    this.#services.closed.removeEventListener("abort", this.#stopTimer);
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  };

  async #isConversationDeleted(): Promise<boolean> {
    const { endpoint, catalog } = this.#services;
    const { posts, invitations } = await catalog.get();
    const isListed = posts.has(this.#address) || invitations.has(this.#address);
    return !isListed && !endpoint.state.posts.some(({ address }) => address === this.#address);
  }

  async #write(): Promise<void> {
    const { values, shownLogChanges } = this.#services;
    this.#stopTimer();
    if (!this.#isDirty) return;
    // `Endpoint.forget` must leave nothing behind.
    if (await this.#isConversationDeleted()) this.#current = new ShownPostLog();
    const before = this.#stored;
    const wanted = this.#current;
    const key = conversationValueKey(SHOWN_LOG_PREFIX, this.#address);
    this.#isWriting = true;
    try {
      const written = await values.update<ShownPostLogEntry[]>(key, (stored) => {
        const { entries } = new ShownPostLog(stored).merge(before, wanted);
        return entries.length > 0 ? entries : undefined;
      });
      this.#mergeStored(written, wanted);
      // Check again, because a `forget` in another tab can race with this write.
      if (written && (await this.#isConversationDeleted())) await values.update(key, () => undefined);
    } finally {
      this.#isWriting = false;
    }
    // The write may have merged in another tab's entries, which the view needs to show.
    shownLogChanges.notify(matchAddress(this.#address));
  }
}
