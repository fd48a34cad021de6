/**
 * Keeps the latest event for each subject. Finished subjects (a ready conversation, a certified post) are dropped, so
 * memory use depends only on the work in progress. Does no I/O.
 */
import type { EndpointEvent, EndpointState } from "../events.js";
/** The first event that an endpoint sends to a new watcher. Any earlier events came from a previous owner. */
export declare const BEGIN: {
  readonly kind: "begin";
};
export declare class LiveState {
  #private;
  /** Applies an event and returns the events to pass on to readers. */
  take(event: EndpointEvent | typeof BEGIN): readonly EndpointEvent[];
  /** Returns the events that a new reader gets first. */
  current(): readonly EndpointEvent[];
  /** Returns the current events as one object. */
  state(): EndpointState;
}
