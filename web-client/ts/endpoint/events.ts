/** Follows the events of the store's owner in one tab, for `Endpoint.events` and `Endpoint.state`. */
import type { EndpointEvent, EndpointState } from "../rules/events.js";
import type { AsyncReader } from "../rules/util/async_reader.js";
import { Broadcast } from "../rules/util/broadcast.js";
import { LiveState, MISSED } from "./owner/live_state.js";
import type { EndpointClient } from "./tabs/endpoint_client.js";

/** @internal */
export class Events {
  readonly #live = new LiveState();
  readonly #readers = new Broadcast<EndpointEvent>(MISSED);

  /** Watches until the endpoint ends, and then ends every reader. */
  constructor(client: EndpointClient) {
    const stopWatching = client.watch((events) => {
      // Copied, so that a reader who changes an event can not change what other tabs get.
      for (const event of structuredClone(events)) {
        for (const change of this.#live.take(event)) this.#readers.publish(change);
      }
    });
    void client.closed.then(() => {
      stopWatching();
      this.#readers.end();
    });
  }

  /** Returns a reader whose first events describe the current state. */
  read(signal: AbortSignal | undefined): AsyncReader<EndpointEvent> {
    return this.#readers.subscribe(this.#live.current(), signal);
  }

  state(): EndpointState {
    return this.#live.state();
  }
}
