/**
 * The caches and services that all views of one endpoint share. A page may show many conversations, each through its
 * own *view*, and without sharing, every view would repeat the same reads.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { DeviceDirectory } from "../users/device_directory.js";
import type { ValueCache } from "../users/key_value_cache.js";
import type { ConversationCatalog } from "./catalog.js";
import type { ChangeNotifier } from "./change_notifier.js";
import type { MemberCache } from "./member_cache.js";
import type { ViewDataSourceProvider } from "./view_data_source.js";
import type { UnreadTracker } from "./unread_tracker.js";

export interface ViewServices {
  readonly endpoint: Endpoint;
  /** The directory of each user's devices. */
  readonly directory: DeviceDirectory;
  /** Notifies views of which conversations need to be read again. */
  readonly changes: ChangeNotifier;
  /**
   * Notifies views when a conversation's log of shown uncertified posts has been written.
   * Separate from `changes` because these logs do not affect conversation lists.
   */
  readonly shownLogChanges: ChangeNotifier;
  /** The endpoint's conversations, invitations and blocks. */
  readonly catalog: ConversationCatalog;
  /**
   * The sources from which rows are read: a limited one while the store is being verified at start-up, and a complete
   * one afterwards.
   */
  readonly sources: ViewDataSourceProvider;
  /** Resolves each member's user and device status. */
  readonly memberCache: MemberCache;
  readonly unread: UnreadTracker;
  /** The cache through which `sources` reads stored values. */
  readonly values: ValueCache;
  /** Aborts when the endpoint has ended. */
  readonly closed: AbortSignal;
}
