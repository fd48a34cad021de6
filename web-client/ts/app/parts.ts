/**
 * What runs for an endpoint must not depend on which function an app calls first. So one function, `startParts`, builds all *parts*: the
 * objects above the `Endpoint`, such as the inbox's reader and the cache of users' devices. It passes each what it needs, and starts them.
 * Only public functions call `partsOf`.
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

/** The parts of one endpoint. */
export interface ClientParts {
  readonly endpoint: Endpoint;
  readonly directory: Directory;
  readonly judge: Judge;
  readonly reader: PostReader;
  readonly views: Views;
}

const started = /* @__PURE__ */ new WeakMap<Endpoint, ClientParts>();

/**
 * Returns an endpoint's parts. The first call starts them, and they stop when the endpoint ends.
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-options` if plain JavaScript has passed something else.
 */
export function partsOf(endpoint: Endpoint): ClientParts {
  if (endpoint?.pendingSends === undefined) throw invalidOptions("the first argument is not an endpoint");
  const parts = started.get(endpoint) ?? startParts(endpoint);
  started.set(endpoint, parts);
  return parts;
}

/** No part reads the store or the network until it is used, so an agent pays nothing for the views that it never opens. */
function startParts(endpoint: Endpoint): ClientParts {
  const closing = new AbortController();
  const closed = closing.signal;
  const reader = new PostReader(endpoint);
  const cache = new ValueCache(endpoint);
  const directory = new Directory(endpoint, cache, closed);
  const judge = new Judge(endpoint, directory, cache);

  // A cache of its own, so that a long list of conversations evicts nothing that the judge needs.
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
