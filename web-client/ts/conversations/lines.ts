/**
 * Builds the sections of a `List`: one summary, or *line*, per conversation, newest first. To avoid reading every
 * history on each change, a line is cached until an event affects its conversation, and lines beyond the list's limit
 * are sorted without reading their histories. Start at `Lines.read`.
 */
import { excerptOf } from "../rules/display/excerpt.js";
import type { Address } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { inParallel } from "../rules/util/in_parallel.js";
import { LATEST } from "../rules/conversation_keys.js";
import type { Listing } from "./catalog.js";
import type { Affected, HistoryChange } from "./changes.js";
import { ConversationLoader, type LoadedPage } from "./loader.js";
import { addressesOf } from "./rules/address.js";
import {
  decidesLast,
  isReproducible,
  lastOf,
  type Latest,
  latestAfter,
  type Section,
  sortingTime,
} from "./rules/list.js";
import { isOwn, partiesOf } from "./rules/membership.js";
import { postsNeeding } from "./rules/needs_author.js";
import type { ConversationSummary, RowHeader } from "./rules/types.js";
import { valueKey } from "./rules/value_key.js";
import type { Services } from "./services.js";
import type { Source } from "./source.js";

/** How many recent posts to read when the last one is hidden because its device has not been accepted yet. */
const LAST_POSTS = 4;
/**
 * How many conversation summaries are read concurrently. The store handles calls in order, so more would delay the open
 * conversation.
 */
const READ_AHEAD = 4;

export class Lines {
  readonly #services: Services;
  readonly #lines = new Map<Address, Line>();
  /** The conversations' persisted sort positions by storage key, as of the first read. */
  #stored: ReadonlyMap<string, Latest> | undefined;
  /**
   * The `Source` (the interface to the store) from which the cached list entries were read. It changes once the store
   * has been verified at startup.
   */
  #source: Source | undefined;

  constructor(services: Services) {
    this.#services = services;
  }

  invalidate(affected: Affected, change: HistoryChange | undefined): void {
    for (const [address, line] of this.#lines) if (affected(address)) line.invalidate(change);
  }

  /**
   * Returns the first `limit` conversation summaries of a section, without reading the rest. After each one, calls
   * `onProgress` with the summaries so far.
   */
  async read(
    section: Section,
    limit: number,
    onProgress: (summaries: readonly ConversationSummary[]) => void,
  ): Promise<readonly ConversationSummary[]> {
    const { sources } = this.#services;
    const source = sources.current();
    const sorted = await this.#sortedLines(source, section);
    const summaries: ConversationSummary[] = [];
    for (const [at, line] of sorted.entries()) {
      const wanted = limit - summaries.length;
      if (wanted < 1) break;
      if (!line.isRead) for (const next of sorted.slice(at, at + Math.min(READ_AHEAD, wanted))) void next.summary();
      const summary = await line.summary();
      if (summary === undefined) continue;
      summaries.push(summary);
      onProgress(summaries);
    }
    // While the store is still being verified, `source` omits some conversations, so wait for the complete source
    // before reporting an empty list.
    if (section === "known" && summaries.length === 0 && source !== (await sources.complete()))
      return this.read(section, limit, onProgress);
    // Wait for any pending refresh of the set of conversations, so that one deleted in the meantime is marked stale and
    // its sort position is not stored again.
    await sources.current().listing();
    // Store the sort positions, except that of the first conversation, which is read at every startup anyway. Posts to
    // a conversation that stays at the top of the list then cause no writes.
    for (const line of sorted.slice(1)) if (line.hasUnstoredPosition) await line.storePosition();
    return summaries;
  }

  async #sortedLines(source: Source, section: Section): Promise<Line[]> {
    const listing = await source.listing();
    const sectionOf = ({ address }: Line): Section => (listing.fromStrangers.has(address) ? "strangers" : "known");
    const lines = (await this.#linesOf(source, listing)).filter((line) => sectionOf(line) === section);
    // Read the lines whose position is stale in parallel, because each may wait for the Registry and strangers can
    // create any number of them.
    await inParallel(lines.filter(({ isPlaced }) => !isPlaced).values(), (line) => line.summary());
    const timeOf = ({ latest, address }: Line): number => sortingTime(latest, listing.invitations.has(address));
    const timed = lines.map((line) => ({ line, time: timeOf(line) }));
    timed.sort((one, other) => other.time - one.time || (one.line.address < other.line.address ? -1 : 1));
    return timed.map(({ line }) => line);
  }

  /**
   * Returns one line per conversation, after adding lines for new conversations and dropping those of forgotten ones.
   */
  async #linesOf(source: Source, { posts, invitations }: Listing): Promise<Line[]> {
    const { endpoint } = this.#services;
    const stored = (this.#stored ??= new Map(await endpoint.values.list<Latest>(LATEST)));
    // The source changes once the store has been verified. List entries read before then may have been sorted without
    // their uncertified posts, so start again from the stored sort positions.
    if (source !== this.#source) this.#lines.clear();
    this.#source = source;
    // The conversations with uncertified posts.
    const busy = new Set(endpoint.state.posts.map(({ address }) => address));
    const addresses = new Set([...posts.keys(), ...invitations.keys(), ...busy]);
    for (const address of this.#lines.keys()) if (!addresses.has(address)) this.#lines.delete(address);
    for (const address of addresses) {
      if (this.#lines.has(address)) continue;
      const latest = stored.get(valueKey(LATEST, address));
      const line = new Line(this.#services, source, address, latest);
      if (busy.has(address) || (latest?.posts ?? 0) !== (posts.get(address) ?? 0)) line.invalidate();
      this.#lines.set(address, line);
    }
    return [...this.#lines.values()];
  }
}

/** One conversation's entry in the conversation list. */
class Line {
  readonly address: Address;
  readonly #services: Services;
  readonly #source: Source;
  readonly #loader: ConversationLoader;
  readonly #reads = new CoalescingTask(() => this.#read());
  /** The conversation's sort position in the list. */
  #latest: Latest | undefined;
  /** The pending update to the stored sort position, or `undefined` if the stored one is up to date. */
  #unstored: ((before: Latest | undefined) => Latest) | undefined;
  /**
   * The state of the cached summary:
   *
   * - `placed`: the stored sort position is up to date, and the history has not been read.
   * - `stale`: the conversation has changed, or the last read failed.
   * - Otherwise, `summary` is up to date.
   */
  #state: "placed" | "stale" | { readonly summary: Promise<ConversationSummary | undefined>; isRead: boolean } =
    "placed";

  constructor(services: Services, source: Source, address: Address, latest: Latest | undefined) {
    this.address = address;
    this.#services = services;
    this.#source = source;
    this.#loader = new ConversationLoader(services, address, 1);
    this.#latest = latest;
  }

  invalidate(change?: HistoryChange): void {
    this.#loader.take(change);
    this.#state = "stale";
  }

  get latest(): Latest | undefined {
    return this.#latest;
  }

  /** Whether `summary` has already resolved. */
  get isRead(): boolean {
    return typeof this.#state === "object" && this.#state.isRead;
  }

  /** Whether the sort position in `latest` is up to date. */
  get isPlaced(): boolean {
    return this.#state === "placed" || this.isRead;
  }

  get hasUnstoredPosition(): boolean {
    return this.#unstored !== undefined;
  }

  /**
   * Returns the conversation's summary, reading it if necessary, or `undefined` if the conversation is omitted from the
   * list.
   */
  summary(): Promise<ConversationSummary | undefined> {
    if (typeof this.#state === "string") {
      const state = (this.#state = { summary: this.#reads.run(), isRead: false as boolean });
      // Expected: a failed read, whose error the caller receives through the returned promise.
      state.summary.then(
        () => (state.isRead = true),
        () => this.invalidate(),
      );
    }
    return this.#state.summary;
  }

  async #read(): Promise<ConversationSummary | undefined> {
    const { endpoint, people } = this.#services;
    const { address } = this;
    const { invitations, fromStrangers, blocked } = await this.#source.listing();
    if (!(await this.#source.canShow(address))) return undefined;
    if (await people.isBlocked(address, blocked)) return undefined;
    // One corrupt history must not hide the other conversations. That conversation's own view reports the error.
    const loaded = await this.#load().catch(async (thrown: unknown) => {
      // If the store failed to open, fail the whole list.
      await endpoint.opened;
      return endpoint.log.onFailure("reading a conversation", { conversation: address })(thrown);
    });
    // Estimate: an approximate current time is enough, because it only affects which post the list shows.
    const last = loaded && lastOf(loaded.rows, endpoint.now());
    // Previewed posts (those that the endpoint has not read yet) have no arrival time to sort by.
    if (loaded?.preview.length === 0) await this.#place(loaded, last);
    const members = loaded?.members ?? (await people.membersOf(address));
    const others = members.filter((member) => !isOwn(member, endpoint));
    if (others.length === 0) return undefined;
    return {
      ...addressesOf(address, endpoint.address),
      members: partiesOf(others),
      last: last && { ...last, ...excerptOf(last.content) },
      postNeedingYou: loaded && postsNeeding(endpoint.address, loaded.rows, members)[0],
      unread: loaded?.unread.size ?? 0,
      isFromStranger: fromStrangers.has(address),
      isInvitation: invitations.has(address),
      hasEarlierDevice: (await people.laterDevicesOf(members)).size > 0,
      isEnded: loaded?.isEnded ?? false,
    };
  }

  async #load(): Promise<LoadedPage<RowHeader>> {
    const short = await this.#loader.readHeaders(this.#source);
    if (decidesLast(short)) return short;
    return new ConversationLoader(this.#services, this.address, LAST_POSTS).readHeaders(this.#source);
  }

  /**
   * Computes the conversation's sort position, and persists it immediately if it could not be recomputed after a
   * restart.
   */
  async #place({ rows, total }: LoadedPage<RowHeader>, last: RowHeader | undefined): Promise<void> {
    const { endpoint } = this.#services;
    // Estimate: an approximate current time is enough, because it only affects the order of the list, which must not
    // wait for the server's clock to be fetched.
    const after = (before: Latest | undefined) => latestAfter(before, last, total, endpoint.now());
    const latest = after(this.#latest);
    const isChanged = latest.hash !== (this.#latest?.hash ?? null) || latest.posts !== (this.#latest?.posts ?? 0);
    this.#latest = latest;
    // The conversation may have been forgotten during the read.
    if (rows.length === 0) this.#unstored = undefined;
    else if (isChanged) this.#unstored = after;
    if (!isReproducible(latest, last)) await this.storePosition();
  }

  /** Persists the conversation's sort position if it has changed. Never rejects. */
  async storePosition(): Promise<void> {
    const after = this.#unstored;
    // Do not store the position of a stale entry. Its conversation may have been deleted, and only the next read can
    // tell.
    if (after === undefined || this.#state === "stale") return;
    const { endpoint, directory } = this.#services;
    const latest = this.#latest;
    this.#unstored = undefined;
    if (directory.isOfErased(this.address) || endpoint.state.connection.isReadOnly) return;
    // Apply the update to the stored value, because another tab may have seen the post first.
    const stored = await this.#source
      .storePosition(this.address, after)
      .catch(endpoint.log.onFailure("storing the order of the list"));
    if (this.#latest === latest) this.#latest = stored ?? latest;
  }
}
