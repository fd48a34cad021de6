/**
 * An open conversation and its line in the list of conversations must agree. So both use this class to gather the facts about it: its
 * posts, its members and what is unread. From these, `rowsOf` makes the *rows*, the posts as a page shows them.
 */
import type { PostEvent } from "../rules/events.js";
import type { Address } from "../rules/types.js";
import { PageCache } from "./page_cache.js";
import { endingOf, type Member } from "./rules/membership.js";
import { inOrder, rowsOf, type ShownPost, uncertifiedIn } from "./rules/rows.js";
import type { Row } from "./rules/types.js";
import { readable, type ReadMarks, unreadOf } from "./rules/unread.js";
import type { Move } from "./rules/window.js";
import type { Services } from "./services.js";
import type { Unacknowledged } from "./unread.js";

/** Only the store's check finds the inbox. */
const NO_MARKS: ReadMarks<Unacknowledged> = { deliveries: [], seen: /* @__PURE__ */ new Set() };

/** A conversation at one moment. */
export interface Reading {
  readonly rows: readonly Row[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
  /** How many posts are certified. */
  readonly total: number;
  /** The uncertified posts, also while `hasNewer` leaves out their rows. */
  readonly pending: readonly PostEvent[];
  /** Whether the last rows are newer than posts that the endpoint has not read yet. */
  readonly hasPreview: boolean;
  /** Whether the store's check was still running. Nothing is unread then. */
  readonly isEarly: boolean;
  readonly members: readonly Member[];
  /** Whether retirements keep this agent from seeing another post certified. */
  readonly isEnded: boolean;
  readonly unread: number;
  /** The entries of the inbox that `markRead` may acknowledge, oldest first. None is newer than the history of this reading. */
  readonly deliveries: readonly Unacknowledged[];
}

export class Timeline {
  readonly #services: Services;
  readonly #address: Address;
  readonly #pages: PageCache;
  /** The answers of `Endpoint.arrivals` for the posts of the last read that has lacked one. A time is stored with its post, so none changes later. */
  #arrivals: ReadonlyMap<string, number> = new Map();

  constructor(services: Services, address: Address, pageSize: number) {
    this.#services = services;
    this.#address = address;
    this.#pages = new PageCache(services.histories, address, pageSize);
  }

  /** Make one call at a time. */
  async read(move: Move): Promise<Reading> {
    const { endpoint, catalog, people } = this.#services;
    const address = this.#address;
    const listing = await catalog.get();
    const listed = listing.posts.get(address) ?? 0;
    // In this order, a post that is certified meanwhile is found twice, and not lost.
    const { pending, preview } = uncertifiedIn(endpoint.state, address);
    const uncertified = [...pending, ...preview];
    const marks = listing.isEarly ? NO_MARKS : await this.#services.unread.marksOf(address, uncertified.length > 0);
    const { entries, total, window } = await this.#pages.read(move, listed);
    const hasNewer = window.end < total;
    const members = await people.membersOf(address);
    // A device may be accepted during this read. Its rows and their unread count must appear in the same snapshot.
    const posts = readable(inOrder(entries, hasNewer ? [] : uncertified), members);
    const checks = await people.check(address, posts);
    // A post of the preview is not stored yet, so its time comes later.
    const arrivals = await this.#arrivalsOf(posts.filter((post) => !preview.some((unread) => unread === post)));
    // `Endpoint.forget` deletes deliveries without an event for each.
    const deliveries = total === 0 ? [] : readable(marks.deliveries, members);
    const unread = unreadOf({ ...marks, deliveries }, uncertified, members, endpoint);
    const ending = endingOf(members, endpoint.address, total)?.message;
    return {
      rows: rowsOf(posts, { viewer: endpoint, members, ending, checks, unread, arrivals }),
      hasOlder: window.start > 0,
      hasNewer,
      total,
      pending,
      hasPreview: preview.length > 0,
      isEarly: listing.isEarly,
      members,
      isEnded: ending !== undefined,
      unread: unread.size,
      deliveries,
    };
  }

  async #arrivalsOf(posts: readonly ShownPost[]): Promise<ReadonlyMap<string, number>> {
    const { endpoint, histories } = this.#services;
    const hashes = posts.flatMap(({ author, hash }) => (author === endpoint.address ? [] : hash));
    const missing = hashes.filter((hash) => !this.#arrivals.has(hash));
    if (missing.length === 0) return this.#arrivals;
    const times = await histories.arrivals(this.#address, missing);
    const read = new Map(missing.map((hash, index) => [hash, times[index]]));
    this.#arrivals = new Map(hashes.map((hash) => [hash, read.get(hash) ?? this.#arrivals.get(hash) ?? 0]));
    return this.#arrivals;
  }
}
