/**
 * Builds an endpoint's *parts*: the objects layered on top of `Endpoint`, such as the inbox reader and the cache of
 * users' devices. A single function, `startParts`, constructs, connects and starts them all, so that what runs does not
 * depend on which function an app calls first. Only public functions call `partsOf`.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { invalidOptions } from "../rules/errors.js";
import { Catalog } from "../conversations/catalog.js";
import { Changes } from "../conversations/changes.js";
import { People } from "../conversations/people.js";
import { sourcesOf } from "../conversations/source.js";
import { Unread } from "../conversations/unread.js";
import { Views } from "../conversations/views.js";
import { PostReader } from "../endpoint/posts/reader.js";
import { Directory } from "../users/directory.js";
import { Judge } from "../users/judge.js";
import { ValueCache } from "../users/value_cache.js";

/** The shared objects that the public functions use on top of one endpoint. */
export interface ClientParts {
  readonly endpoint: Endpoint;
  readonly directory: Directory;
  readonly judge: Judge;
  readonly reader: PostReader;
  readonly views: Views;
}

const started = /* @__PURE__ */ new WeakMap<Endpoint, ClientParts>();

/**
 * Returns the shared objects built on top of an endpoint. They are started by the first call and stop when the endpoint
 * closes.
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-options` if an untyped caller passes something that is
 *   not an endpoint.
 */
export function partsOf(endpoint: Endpoint): ClientParts {
  if (endpoint?.pendingSends === undefined) throw invalidOptions("the first argument is not an endpoint");
  const parts = started.get(endpoint) ?? startParts(endpoint);
  started.set(endpoint, parts);
  return parts;
}

/**
 * Constructs and starts the shared objects for an endpoint. None of them touches the store or the network until it is
 * used, so an agent that never opens a view pays nothing for views.
 */
function startParts(endpoint: Endpoint): ClientParts {
  const closing = new AbortController();
  const closed = closing.signal;
  const reader = new PostReader(endpoint);
  const cache = new ValueCache(endpoint);
  const directory = new Directory(endpoint, cache, closed);
  const judge = new Judge(endpoint, directory, cache);

  // The views use a separate cache, so that a long conversation list cannot evict the entries that the `Judge` needs to
  // check the devices of posts' authors.
  const values = new ValueCache(endpoint);
  const recollectionChanges = new Changes();
  const changes = new Changes();
  const catalog = new Catalog(endpoint, changes);
  const people = new People(endpoint, directory, judge, changes);
  const unread = new Unread(endpoint, reader, changes, values);
  const sources = sourcesOf({ endpoint, changes, catalog, people, unread, values });
  const views = new Views({
    endpoint,
    directory,
    changes,
    recollectionChanges,
    catalog,
    sources,
    people,
    unread,
    values,
    closed,
  });

  void endpoint.closed.then(() => closing.abort());
  people.start();
  views.start();
  return { endpoint, directory, judge, reader, views };
}
