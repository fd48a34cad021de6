/**
 * A write-behind cache for one conversation's `ShownPostLog`, the record of which uncertified posts the user was shown.
 * That record must survive a reload and apply in all of the user's tabs. Most posts arrive together with their proposal
 * and are certified before the write is due, so they cause no write. Start at `recordShown`.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { EndpointEvent } from "../rules/events.js";
import { excerptText } from "../rules/display/excerpt.js";
import type { Address, AgentAddress, Post } from "../rules/types.js";
import { readEntries } from "../store/history.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { SHOWN_LOG_PREFIX } from "../rules/conversation_keys.js";
import type { LoadedConversation } from "./row_loader.js";
import { ShownPostLog, type ShownPostLogEntry, type UncertifiedPostTail } from "./rules/shown_post_log.js";
import type { Row } from "../conversations/rules/types.js";
import { conversationValueKey } from "../rules/conversation_key.js";
import { internalsOf } from "../endpoint/internals.js";

const WRITE_DELAY_MS = 1_000;

/** How many posts outside the view's window are read per batch. */
const POSTS_PER_READ = 32;

function toUncertifiedTail({ rows, total, posts }: LoadedConversation, own: AgentAddress): UncertifiedPostTail<Row> {
  const previewed = new Set(
    posts.slice(posts.findLastIndex(({ isPreview }) => !isPreview) + 1).map(({ hash }) => hash),
  );
  const theirs = rows.slice(rows.findLastIndex(({ entry }) => entry) + 1).filter(({ author }) => author !== own);
  return {
    total,
    pending: theirs.filter(({ hash }) => !previewed.has(hash)),
    preview: theirs.filter(({ hash }) => previewed.has(hash)),
  };
}

export class ShownPostLogStore {
  readonly #endpoint: Endpoint;
  readonly #onChange: () => void;
  readonly #key: string;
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
  /** The read of the stored entries that is still up to date, if any. */
  #reading: Promise<ShownPostLogEntry[] | undefined> | undefined;
  #cancelTimer: (() => void) | undefined;

  /** `onChange` is called when the stored entries may have changed, so that the view must call `recordShown` again. */
  constructor(endpoint: Endpoint, address: Address, onChange: () => void) {
    this.#endpoint = endpoint;
    this.#onChange = onChange;
    this.#key = conversationValueKey(SHOWN_LOG_PREFIX, address);
    this.#address = address;
  }

  get current(): ShownPostLog {
    return this.#current;
  }

  /** Returns the stored entries. The result is reused until `invalidate` is called. */
  readStored(): Promise<ShownPostLogEntry[] | undefined> {
    if (this.#reading === undefined) {
      this.#reading = this.#endpoint.values.get<ShownPostLogEntry[]>(this.#key);
      // Expected: the caller receives the same error.
      this.#reading.catch(() => this.invalidate());
    }
    return this.#reading;
  }

  invalidate(): void {
    this.#reading = undefined;
  }

  /** Reads the stored entries again if an event shows that another tab may have written them. */
  handleEvent(event: EndpointEvent): void {
    if (event.kind !== "missed" && !(event.kind === "value" && event.key === this.#key)) return;
    this.invalidate();
    this.#onChange();
  }

  /**
   * Compares the posts that the view is about to show with those shown earlier, and records them. Call it for
   * everything that the view shows. Calls must not overlap.
   */
  async recordShown(loaded: LoadedConversation): Promise<void> {
    if (!loaded.isVerified) return;
    const before = this.#stored;
    const entries = await this.readStored();
    if (!this.#isWriting && this.#stored === before) this.#mergeStored(entries, before);
    this.#current = this.#current.setAside(loaded.setAside);
    // Each certified post is compared only once, so this loop costs less than the engine has already spent on those
    // posts.
    for (let { start } = this.#current; start < loaded.total; { start } = this.#current) {
      const certified = await this.#readPostsFrom(start, loaded);
      if (certified.length === 0) break;
      if (start === this.#current.start) this.#current = this.#current.reconcileWithCertified(certified);
    }
    if (this.#current.awaitsFirstPost) await this.#reconcileWithFirstPost(loaded);
    const tail = toUncertifiedTail(loaded, this.#endpoint.address);
    const remembered = new Set(this.#current.uncertifiedHashes);
    this.#current = this.#current.recordShown(tail).setAside(loaded.setAside);
    // Persist the record immediately if it now includes a post that is only announced, because the page may close at
    // any moment. The write can wait for a post that is already proposed, because this member's engine has locked that
    // proposal.
    const isUrgent = ({ hash, progress }: Row): boolean => progress?.stage === "sent" && !remembered.has(hash);
    if ([...tail.pending, ...tail.preview].some(isUrgent)) void this.trySave();
    else this.#scheduleWrite();
  }

  /** Returns whether another tab or an earlier visit has stored entries, which `recordShown` would compare. */
  async hasStoredEntries(): Promise<boolean> {
    this.invalidate();
    return Boolean((await this.readStored())?.length);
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
    await this.#writes.run().catch(internalsOf(this.#endpoint).log.failureHandler("storing which posts were shown"));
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
    const posts = [...oldest, ...loaded.posts.filter(({ isPreview }) => !isPreview)];
    const first = posts.find(({ author }) => author !== this.#endpoint.address);
    if (first !== undefined) this.#current = this.#current.reconcileWithFirstPost(first, excerptText(first.content));
  }

  async #readPostsFrom(start: number, { posts, window, total }: LoadedConversation): Promise<readonly Post[]> {
    const { from = total, end = total } = window ?? {};
    if (start >= from && start < end) return posts.slice(start - from, Math.min(end, total) - from);
    return readEntries(
      internalsOf(this.#endpoint).client,
      this.#address,
      start,
      Math.min(total - start, POSTS_PER_READ),
    );
  }

  get #isDirty(): boolean {
    return this.#current.differsFrom(this.#stored) && this.#endpoint.state.connection.reason !== "read-only";
  }

  #scheduleWrite(): void {
    if (!this.#isDirty) return this.#stopTimer();
    this.#cancelTimer ??= internalsOf(this.#endpoint).startTimer(() => void this.trySave(), WRITE_DELAY_MS);
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  async #isConversationDeleted(): Promise<boolean> {
    return !(await internalsOf(this.#endpoint).client.call("conversationStatus", [this.#address])).exists;
  }

  async #write(): Promise<void> {
    const { values } = this.#endpoint;
    this.#stopTimer();
    if (!this.#isDirty) return;
    // `Endpoint.forget` must leave nothing behind.
    if (await this.#isConversationDeleted()) this.#current = new ShownPostLog();
    const before = this.#stored;
    const wanted = this.#current;
    this.#isWriting = true;
    try {
      const written = await values.update<ShownPostLogEntry[]>(this.#key, (stored) => {
        const { entries } = new ShownPostLog(stored).merge(before, wanted);
        return entries.length > 0 ? entries : undefined;
      });
      this.#mergeStored(written, wanted);
      // Check again, because a `forget` in another tab can race with this write.
      if (written && (await this.#isConversationDeleted())) await values.delete(this.#key);
    } finally {
      this.#isWriting = false;
      this.invalidate();
    }
    // The write may have merged in another tab's entries, which the view needs to show.
    this.#onChange();
  }
}
