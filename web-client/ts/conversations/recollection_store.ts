/**
 * What a person was shown must outlast a reload, and count in all her tabs. This is a write-behind cache of one conversation's
 * `Recollection`. Most posts come with their proposal, are certified before the write is due, and so cost none. Start at `show`.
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

/** How many posts outside the view's window one call reads. */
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
  /** What this tab has last read or written. */
  #stored = this.#current;
  /** A read beside a write is ignored, because nobody knows which came first. Another read follows. */
  #isWriting = false;
  #cancelTimer: (() => void) | undefined;

  constructor(services: Services, address: Address) {
    this.#services = services;
    this.#address = address;
  }

  get current(): Recollection {
    return this.#current;
  }

  /** Call this with everything that the view is about to show, one call at a time. */
  async show(loaded: LoadedConversation): Promise<void> {
    const before = this.#stored;
    const entries = await loaded.source.recollectionOf(this.#address);
    if (entries === undefined) return;
    if (!this.#isWriting && this.#stored === before) this.#takeStored(entries, before);
    // Each post is passed once, so this costs less than the engine has spent on it.
    for (let { start } = this.#current; start < loaded.total; { start } = this.#current) {
      const certified = await this.#postsFrom(start, loaded);
      if (certified.length === 0) break;
      if (start === this.#current.start) this.#current = this.#current.pass(certified);
    }
    if (this.#current.awaitsFirstPost) await this.#compareFirstPost(loaded);
    const tail = tailOf(loaded, this.#services.endpoint.address);
    const remembered = new Set(this.#current.uncertified);
    this.#current = this.#current.show(tail);
    // The page may close at any moment. A proposed post can wait, because this member's engine has locked it.
    const isUrgent = ({ hash, progress }: Row): boolean => progress?.stage === "sent" && !remembered.has(hash);
    if ([...tail.pending, ...tail.preview].some(isUrgent)) void this.trySave();
    else this.#schedule();
  }

  /** Resolves when the running writes have ended. */
  idle(): Promise<unknown> {
    return this.#writes.idle();
  }

  /** Stores the recollection now, after an optional change. A failure is logged, and the view's next read retries. */
  async trySave(change = (current: Recollection) => current): Promise<void> {
    this.#current = change(this.#current);
    await this.#writes.run().catch(this.#services.endpoint.log.onFailure("storing which posts were shown"));
  }

  /** Where the store differs from what this tab `expected`, another tab or an earlier visit has written it. */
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
      // Another tab's `forget` can overtake this write.
      if (written && (await this.#isForgotten())) await values.update(key, () => undefined);
    } finally {
      this.#isWriting = false;
    }
    // The view may have to show another tab's entries.
    recollectionChanges.report(only(this.#address));
  }
}
