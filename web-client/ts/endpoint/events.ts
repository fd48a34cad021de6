/**
 * Receives the engine's events in one tab and feeds them to `Endpoint.events`, `Endpoint.state` and the log. Every tab
 * needs these events, even if the engine runs in another tab.
 */
import { withLazyContent } from "../rules/content/lazy_content.js";
import type { EndpointEvent, EndpointState, PostEvent } from "../rules/events.js";
import { logEvent } from "../rules/log/events.js";
import { errorFields } from "../rules/log/line.js";
import type { AgentAddress } from "../rules/types.js";
import type { AsyncReader } from "../rules/util/async_reader.js";
import { Broadcast } from "../rules/util/broadcast.js";
import { LiveStateCache, MISSED_EVENT } from "../owner/live_state_cache.js";
import type { RawPostEvent, EventWatcher } from "../owner/raw_events.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";

/** @internal */
export class EventDispatcher {
  readonly #live = new LiveStateCache();
  readonly #readers = new Broadcast<EndpointEvent>(MISSED_EVENT);
  readonly #listeners = new Set<(event: EndpointEvent) => void>();

  /**
   * Subscribes to the engine's events until the endpoint ends, and then ends every reader. `own` is the endpoint's
   * address. `isLazy` is true in a Durable Object, where post content is parsed on demand to save memory.
   */
  constructor(client: EndpointClient, own: AgentAddress, isLazy: boolean) {
    const { log } = client;
    const stopWatching = client.watch((events) => {
      for (const raw of events) {
        const event = copyEvent(raw, isLazy);
        if (event.kind === "log") {
          log.forward(event);
          continue;
        }
        if (event.kind !== "begin" && event.kind !== "unloaded")
          logEvent(log, own, event, this.#live.latestForSubject(event));
        for (const change of this.#live.apply(event)) {
          for (const listener of this.#listeners) listener(change);
          this.#readers.publish(change);
        }
      }
    }, log.levels);
    void client.closed.then((failure) => {
      const isExpected =
        failure === undefined || failure.code === "moved" || this.state().connection.reason === "signed-out";
      if (isExpected) log.info("endpoint closed", { code: failure?.code });
      else log.error("endpoint failed", errorFields(failure));
      stopWatching();
      this.#readers.end();
    });
  }

  /** Returns a reader whose first events describe the current state. */
  read(signal: AbortSignal | undefined): AsyncReader<EndpointEvent> {
    return this.#readers.subscribe(this.#live.currentEvents(), signal);
  }

  /**
   * Calls `listener` with the events that describe the current state, and then with each new event, synchronously as
   * `state` changes. The listener must not throw. Returns a function that unsubscribes it.
   */
  listen(listener: (event: EndpointEvent) => void): () => void {
    for (const event of this.#live.currentEvents()) listener(event);
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  state(): EndpointState {
    return this.#live.state();
  }
}

/** Copies an event, so that a reader that mutates it cannot affect what other tabs receive. */
function copyEvent(raw: Parameters<EventWatcher>[0][number], isLazy: boolean) {
  if (raw.kind === "post") return toPostEvent(raw, isLazy);
  if (raw.kind === "preview") return { ...raw, posts: raw.posts.map((post) => toPostEvent(post, isLazy)) };
  return structuredClone(raw);
}

/**
 * Converts a raw post event into a `PostEvent`. With `isLazy` (in a Durable Object), the content is parsed on each
 * access. Otherwise it is parsed once, so that it keeps the object identity by which views cache their rows.
 */
function toPostEvent({ content: json, ...rest }: RawPostEvent, isLazy: boolean): PostEvent {
  const event = withLazyContent(structuredClone(rest), json);
  return isLazy ? event : { ...event };
}
