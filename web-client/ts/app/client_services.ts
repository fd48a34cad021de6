/**
 * Builds an endpoint's *parts*: the objects layered on top of `Endpoint`, such as the inbox reader and the cache of
 * users' devices. A single function, `startClientServices`, constructs, connects and starts them all, so that what runs
 * does not depend on which function an app calls first. Only public functions call `getClientServices`.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { ConversationCatalog } from "../conversations/catalog.js";
import { ChangeNotifier } from "../conversations/change_notifier.js";
import { MemberCache } from "../conversations/member_cache.js";
import { createSourceProvider } from "../conversations/view_data_source.js";
import { UnreadTracker } from "../conversations/unread_tracker.js";
import { ViewCache } from "../conversations/view_cache.js";
import { PostReader } from "../endpoint/posts/reader.js";
import { DeviceDirectory } from "../users/device_directory.js";
import { AuthorChecker } from "../users/author_checker.js";
import { ValueCache } from "../users/key_value_cache.js";

/** The shared objects that the public functions use on top of one endpoint. */
export interface ClientServices {
  readonly endpoint: Endpoint;
  readonly directory: DeviceDirectory;
  readonly authorChecker: AuthorChecker;
  readonly reader: PostReader;
  readonly views: ViewCache;
}

const servicesByEndpoint = /* @__PURE__ */ new WeakMap<Endpoint, ClientServices>();

/**
 * Returns the shared objects built on top of an endpoint. They are started by the first call and stop when the endpoint
 * closes.
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-options` if an untyped caller passes something that is
 *   not an endpoint.
 */
export function getClientServices(endpoint: Endpoint): ClientServices {
  internalsOf(endpoint); // Throws for anything else.
  const parts = servicesByEndpoint.get(endpoint) ?? startClientServices(endpoint);
  servicesByEndpoint.set(endpoint, parts);
  return parts;
}

/**
 * Constructs and starts the shared objects for an endpoint. None of them touches the store or the network until it is
 * used, so an agent that never opens a view pays nothing for views.
 */
function startClientServices(endpoint: Endpoint): ClientServices {
  const closing = new AbortController();
  const closed = closing.signal;
  const reader = new PostReader(endpoint);
  const cache = new ValueCache(endpoint);
  const directory = new DeviceDirectory(endpoint, cache, closed);
  const authorChecker = new AuthorChecker(endpoint, directory, cache);

  // The views use a separate cache, so that a long conversation list cannot evict the entries that the `AuthorChecker`
  // needs to check the devices of posts' authors.
  const values = new ValueCache(endpoint);
  const shownLogChanges = new ChangeNotifier();
  const changes = new ChangeNotifier();
  const catalog = new ConversationCatalog(endpoint, changes);
  const memberCache = new MemberCache(endpoint, directory, authorChecker, changes);
  const unread = new UnreadTracker(endpoint, reader, changes, values);
  const sources = createSourceProvider({ endpoint, changes, catalog, memberCache, unread, values });
  const views = new ViewCache({
    endpoint,
    directory,
    changes,
    shownLogChanges,
    catalog,
    sources,
    memberCache,
    unread,
    values,
    closed,
  });

  void endpoint.closed.then(() => closing.abort());
  memberCache.start();
  views.start();
  return { endpoint, directory, authorChecker, reader, views };
}
