/**
 * The engine may run in another tab, but every tab needs its events. This follows them in one tab, for `Endpoint.events`,
 * `Endpoint.state` and the log.
 */
import { withLazyContent } from "../rules/content/lazy.js";
import type { EndpointEvent, EndpointState, PostEvent } from "../rules/events.js";
import { type CertifiedRecord, entryOf, readDescriptor } from "../rules/evidence/certified.js";
import { logEvent } from "../rules/log/events.js";
import { errorFields } from "../rules/log/line.js";
import type { AgentAddress } from "../rules/types.js";
import type { AsyncReader } from "../rules/util/async_reader.js";
import { Broadcast } from "../rules/util/broadcast.js";
import { LiveState, MISSED } from "../owner/live_state.js";
import type { RawPostEvent, RawViewEvent, ViewEvent, Watcher } from "../owner/messages.js";
import type { EndpointClient } from "../tabs/endpoint_client.js";

/** @internal */
export class Events {
  readonly #live = new LiveState();
  readonly #readers = new Broadcast<EndpointEvent>(MISSED);
  readonly #listeners: ((event: EndpointEvent) => void)[] = [];
  #viewListener: ((event: ViewEvent) => void) | undefined;

  /** Watches until the endpoint ends, and then ends every reader. `own` is the endpoint's agent. `isLazy` is true in a Durable Object. */
  constructor(client: EndpointClient, own: AgentAddress, isLazy: boolean) {
    const { log } = client;
    const stopWatching = client.watch((events) => {
      for (const raw of events) {
        if (raw.kind === "view") {
          this.#viewListener?.(toViewEvent(raw));
          continue;
        }
        const event = copyOf(raw, isLazy);
        if (event.kind === "log") {
          log.forward(event);
          continue;
        }
        if (event.kind !== "begin" && event.kind !== "unloaded")
          logEvent(log, own, event, this.#live.latestLike(event));
        for (const change of this.#live.take(event)) {
          for (const listener of this.#listeners) listener(change);
          this.#readers.publish(change);
        }
      }
    }, log.levels);
    void client.closed.then((failure) => {
      if (failure === undefined || failure.code === "moved") log.info("endpoint closed", { code: failure?.code });
      else log.error("endpoint failed", errorFields(failure));
      stopWatching();
      this.#readers.end();
    });
  }

  /** Returns a reader whose first events describe the current state. */
  read(signal: AbortSignal | undefined): AsyncReader<EndpointEvent> {
    return this.#readers.subscribe(this.#live.current(), signal);
  }

  /** Like `read`, but calls `listener` in the same step in which `state` changes. It must not throw. */
  listen(listener: (event: EndpointEvent) => void): void {
    for (const event of this.#live.current()) listener(event);
    this.#listeners.push(listener);
  }

  /** Sets the one listener for `ViewEvent`s. */
  listenForViews(listener: (event: ViewEvent) => void): void {
    this.#viewListener = listener;
  }

  state(): EndpointState {
    return this.#live.state();
  }
}

function toViewEvent(raw: RawViewEvent): ViewEvent {
  if (raw.stored !== "record") return raw;
  const [descriptor = "", record] = raw.entry?.split("\n") ?? [];
  if (record === undefined) return { ...raw, entry: undefined };
  const { members } = readDescriptor(descriptor);
  return { ...raw, entry: entryOf(JSON.parse(record) as CertifiedRecord, raw.position, members) };
}

/** Copied, so that a reader who changes an event can not change what other tabs get. */
function copyOf(raw: Exclude<Parameters<Watcher>[0][number], RawViewEvent>, isLazy: boolean) {
  if (raw.kind === "post") return toPostEvent(raw, isLazy);
  if (raw.kind === "preview") return { ...raw, posts: raw.posts.map((post) => toPostEvent(post, isLazy)) };
  return structuredClone(raw);
}

/** Outside a Durable Object the content keeps its identity, by which a view caches its rows. */
function toPostEvent({ content: json, ...rest }: RawPostEvent, isLazy: boolean): PostEvent {
  const event = withLazyContent(structuredClone(rest), json);
  return isLazy ? event : { ...event };
}
