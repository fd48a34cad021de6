/**
 * A page may show many conversations, each through a *view*, and each view would otherwise repeat the same reads. They share these caches.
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
  /** Each user's devices. */
  readonly directory: Directory;
  /** Tells the views which conversations to read again. */
  readonly changes: Changes;
  /** The same for a write of a recollection, which no list shows. */
  readonly recollectionChanges: Changes;
  /** The endpoint's conversations, invitations and blocks. */
  readonly catalog: Catalog;
  /** Where rows come from, during the store's check and after it. */
  readonly sources: Sources;
  /** Whose device each member is, and its state. */
  readonly people: People;
  readonly unread: Unread;
  /** The cache through which `sources` reads stored values. */
  readonly values: ValueCache;
  /** Aborts when the endpoint has ended. */
  readonly closed: AbortSignal;
}
