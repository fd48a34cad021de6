/**
 * The caches and services that all views of one endpoint share. A page may show many conversations, each through its
 * own *view*, and without sharing, every view would repeat the same reads.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { Directory } from "../users/directory.js";
import type { ValueCache } from "../users/value_cache.js";
import type { Catalog } from "./catalog.js";
import type { Changes } from "./changes.js";
import type { People } from "./people.js";
import type { Sources } from "./source.js";
import type { Unread } from "./unread.js";

export interface Services {
  readonly endpoint: Endpoint;
  /** The directory of each user's devices. */
  readonly directory: Directory;
  /** Notifies views of which conversations need to be read again. */
  readonly changes: Changes;
  /**
   * Notifies views when a conversation's recollection (its record of the uncertified posts shown) has been written.
   * Separate from `changes` because recollections do not affect conversation lists.
   */
  readonly recollectionChanges: Changes;
  /** The endpoint's conversations, invitations and blocks. */
  readonly catalog: Catalog;
  /**
   * The sources from which rows are read: a limited one while the store is being verified at start-up, and a complete
   * one afterwards.
   */
  readonly sources: Sources;
  /** Resolves each member's user and device status. */
  readonly people: People;
  readonly unread: Unread;
  /** The cache through which `sources` reads stored values. */
  readonly values: ValueCache;
  /** Aborts when the endpoint has ended. */
  readonly closed: AbortSignal;
}
