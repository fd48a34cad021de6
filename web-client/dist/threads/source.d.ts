/**
 * Reads from an endpoint the facts that `rows.ts` arranges, and tells when they may have changed. The list and all threads of one
 * endpoint share one `Source`. Start at `read`.
 *
 * An event only causes a read, and is never applied to a snapshot. So a tab that missed events is right again after the next one.
 */
import type { Endpoint } from "../endpoint.js";
import type { HistoryEntry } from "../types.js";
import type { Device } from "../users.js";
import { Outbox } from "./outbox.js";
import { type Channel, Overview } from "./overview.js";
import type { People } from "./people.js";
import { type Strand } from "./rows.js";
import type { Row, ThreadAddress } from "./types.js";
import { type Unacknowledged, Unread, type UnreadPosts } from "./unread.js";
/** What all threads have in common, at one moment. */
export interface Moment {
  readonly overview: Overview;
  /** Read after `overview`, so it has every delivery of the posts that `overview` counts, and perhaps later ones. */
  readonly unread: UnreadPosts;
  /** The deliveries up to this sequence were read before `overview`, so it counts their posts. */
  readonly countedSequence: number;
  readonly copies: readonly Strand[];
}
/** One thread at one moment. */
export interface Reading {
  readonly rows: Row[];
  readonly hasOlder: boolean;
  readonly unread: number;
  readonly devices: readonly Device[];
  /** The deliveries of the rows, and of the posts before them. */
  readonly deliveries: readonly Unacknowledged[];
}
export declare class Source {
  #private;
  readonly endpoint: Endpoint;
  readonly people: People;
  readonly outbox: Outbox;
  readonly unread: Unread;
  /** `peopleOf` gets the function to call when a user's devices have changed. */
  constructor(endpoint: Endpoint, peopleOf: (onChange: () => void) => People);
  get isClosed(): boolean;
  watch(listener: () => void): () => void;
  changed(): void;
  /** Makes the next moment have older copies. */
  loadOlderCopies(): void;
  moment(): Promise<Moment>;
  /** The threads in which another device of the own user has written. Each costs a lookup, so a stolen device must name none. */
  copiedThreads({ copies, overview }: Moment): Promise<ThreadAddress[]>;
  /** Reads one thread. `entriesOf` returns the part of a conversation's history that is shown. */
  read(
    thread: ThreadAddress,
    moment: Moment,
    entriesOf: (channel: Channel) => Promise<readonly HistoryEntry[]>,
  ): Promise<Reading>;
}
