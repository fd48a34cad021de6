/** Builds what all views and lists of one endpoint share, and passes the endpoint's events to it. */
import type { Endpoint } from "../../endpoint/index.js";
import type { EndpointEvent } from "../../rules/events.js";
import type { Address } from "../../rules/types.js";
import { KeyedQueue } from "../../rules/util/keyed_queue.js";
import { Catalog } from "./catalog.js";
import { type Affected, ALL, Changes, only } from "./changes.js";
import { People } from "./people.js";
import { Unread } from "./unread.js";

export interface Services {
  readonly endpoint: Endpoint;
  readonly changes: Changes;
  readonly catalog: Catalog;
  readonly people: People;
  readonly unread: Unread;
  /** The posts that are not stored yet, in the order of their calls. */
  readonly unsent: KeyedQueue<Address>;
  /** Aborts when the endpoint has ended. */
  readonly closed: AbortSignal;
}

/** The conversations whose state in `Endpoint.state` an event changes. */
function affectedBy(event: EndpointEvent): Affected | undefined {
  switch (event.kind) {
    case "post":
    case "quota":
    case "recovery":
    case "stall":
      return only(event.address);
    case "connection":
      return event.isRetired && ALL;
    case "missed":
      return ALL;
    default:
      return undefined;
  }
}

export function startServices(endpoint: Endpoint): Services {
  const changes = new Changes();
  const catalog = new Catalog(endpoint, changes);
  const people = new People(endpoint, changes);
  const unread = new Unread(endpoint, changes);
  const closing = new AbortController();
  const follow = async (): Promise<void> => {
    for await (const event of endpoint.events()) {
      catalog.take(event);
      people.take(event);
      unread.take(event);
      const affected = affectedBy(event);
      if (affected !== undefined) changes.report(affected);
    }
    closing.abort();
  };
  people.start();
  void follow();
  return { endpoint, changes, catalog, people, unread, unsent: new KeyedQueue(), closed: closing.signal };
}
