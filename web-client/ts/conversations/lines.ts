/**
 * A list of many conversations must not read every history at each change. This file builds the sections of a `List`: one
 * summary, or *line*, for each conversation, the newest first. A line is cached until an event concerns its conversation, and one that the
 * list's limit leaves out is sorted without reading its history. Start at `Lines.read`.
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

/** How many posts are read if the last one is hidden, because its device waits to be accepted. */
const LAST_POSTS = 4;
/** How many lines are read at once. The store takes calls in order, so more would delay the open conversation. */
const READ_AHEAD = 4;

export class Lines {
  readonly #services: Services;
  readonly #lines = new Map<Address, Line>();
  /** The stored positions by their keys, as they were at the first read. */
  #stored: ReadonlyMap<string, Latest> | undefined;
  /** The source of the lines. */
  #source: Source | undefined;

  constructor(services: Services) {
    this.#services = services;
  }

  invalidate(affected: Affected, change: HistoryChange | undefined): void {
    for (const [address, line] of this.#lines) if (affected(address)) line.invalidate(change);
  }

  /** Returns a section's first `limit` summaries, and reads no others. Calls `onProgress` with those so far, after each. */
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
    // The lines that come later may be all that there are.
    if (section === "known" && summaries.length === 0 && source !== (await sources.complete()))
      return this.read(section, limit, onProgress);
    // A conversation that was forgotten meanwhile must turn stale first.
    await sources.current().listing();
    // Every start reads the first line anyway. So the posts of a conversation that stays on top cost no write.
    for (const line of sorted.slice(1)) if (line.hasUnstoredPosition) await line.storePosition();
    return summaries;
  }

  async #sortedLines(source: Source, section: Section): Promise<Line[]> {
    const listing = await source.listing();
    const sectionOf = ({ address }: Line): Section => (listing.fromStrangers.has(address) ? "strangers" : "known");
    const lines = (await this.#linesOf(source, listing)).filter((line) => sectionOf(line) === section);
    // A new line may wait for the Registry, and strangers choose how many there are.
    await inParallel(lines.filter(({ isPlaced }) => !isPlaced).values(), (line) => line.summary());
    const timeOf = ({ latest, address }: Line): number => sortingTime(latest, listing.invitations.has(address));
    const timed = lines.map((line) => ({ line, time: timeOf(line) }));
    timed.sort((one, other) => other.time - one.time || (one.line.address < other.line.address ? -1 : 1));
    return timed.map(({ line }) => line);
  }

  /** Adds the lines of new conversations, and drops those of forgotten ones. */
  async #linesOf(source: Source, { posts, invitations }: Listing): Promise<Line[]> {
    const { endpoint } = this.#services;
    const stored = (this.#stored ??= new Map(await endpoint.values.list<Latest>(LATEST)));
    // The last source may have placed its lines without their uncertified posts. New ones begin at the stored positions again.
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

/** One conversation in the list. */
class Line {
  readonly address: Address;
  readonly #services: Services;
  readonly #source: Source;
  readonly #loader: ConversationLoader;
  readonly #reads = new CoalescingTask(() => this.#read());
  /** The line's position in the list. */
  #latest: Latest | undefined;
  /** Computes the value to store from the stored one; `undefined` while that is current. */
  #unstored: ((before: Latest | undefined) => Latest) | undefined;
  /**
   * - `placed`: the stored position is current, and the history has not been read.
   * - `stale`: the conversation has changed, or the last read has failed.
   * - Otherwise `summary` is the current one.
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

  /** Whether `summary` has its result already. */
  get isRead(): boolean {
    return typeof this.#state === "object" && this.#state.isRead;
  }

  /** Whether `latest` is current. */
  get isPlaced(): boolean {
    return this.#state === "placed" || this.isRead;
  }

  get hasUnstoredPosition(): boolean {
    return this.#unstored !== undefined;
  }

  /** `undefined` if the list leaves the conversation out. */
  summary(): Promise<ConversationSummary | undefined> {
    if (typeof this.#state === "string") {
      const state = (this.#state = { summary: this.#reads.run(), isRead: false as boolean });
      // Expected: the error that the caller gets.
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
    // One damaged history must not hide the other conversations. Its own view reports the error.
    const loaded = await this.#load().catch(async (thrown: unknown) => {
      // A refused store is the whole list's failure.
      await endpoint.opened;
      return endpoint.log.onFailure("reading a conversation", { conversation: address })(thrown);
    });
    // Estimate: it only chooses what is shown.
    const last = loaded && lastOf(loaded.rows, endpoint.now());
    // A post of a preview has no time of arrival yet.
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

  /** Computes the line's position, and stores it at once if a later start could not compute it again. */
  async #place({ rows, total }: LoadedPage<RowHeader>, last: RowHeader | undefined): Promise<void> {
    const { endpoint } = this.#services;
    // Estimate: it only orders the list, which must not wait for the deployment.
    const after = (before: Latest | undefined) => latestAfter(before, last, total, endpoint.now());
    const latest = after(this.#latest);
    const isChanged = latest.hash !== (this.#latest?.hash ?? null) || latest.posts !== (this.#latest?.posts ?? 0);
    this.#latest = latest;
    // The conversation may have been forgotten while it was read.
    if (rows.length === 0) this.#unstored = undefined;
    else if (isChanged) this.#unstored = after;
    if (!isReproducible(latest, last)) await this.storePosition();
  }

  /** Stores the line's position if it has changed. It never rejects. */
  async storePosition(): Promise<void> {
    const after = this.#unstored;
    // A stale line may have been forgotten, and its next read will tell.
    if (after === undefined || this.#state === "stale") return;
    const { endpoint, directory } = this.#services;
    const latest = this.#latest;
    this.#unstored = undefined;
    if (directory.isOfErased(this.address) || endpoint.state.connection.isReadOnly) return;
    // Another tab may have had the post first.
    const stored = await this.#source
      .storePosition(this.address, after)
      .catch(endpoint.log.onFailure("storing the order of the list"));
    if (this.#latest === latest) this.#latest = stored ?? latest;
  }
}
