/** Keeps an endpoint open while a provider is mounted. Knows nothing of React. */
import type { Endpoint } from "../endpoint.js";
import type { ConnectionEvent } from "../events.js";
export type SessionState =
  | {
      readonly status: "opening";
      readonly endpoint?: undefined;
      readonly error?: undefined;
    }
  | {
      readonly status: ConnectionEvent["state"];
      readonly endpoint: Endpoint;
      readonly error?: undefined;
    }
  | {
      readonly status: "retired";
      readonly endpoint: Endpoint;
      readonly error: Error;
    }
  | {
      readonly status: "failed";
      readonly endpoint?: undefined;
      readonly error: Error;
    };
export declare const OPENING: SessionState;
/** Where a session gets its endpoint. */
export interface Opener {
  open(signal: AbortSignal): Promise<Endpoint>;
  /** Deletes the store of `closed`, or the one that could not be opened. Absent if the app owns the endpoint, and closes it itself. */
  reset?(closed: Endpoint | undefined): Promise<void>;
}
export declare class Session {
  #private;
  constructor(opener: Opener);
  readonly get: () => SessionState;
  readonly subscribe: (listener: () => void) => () => void;
  /** Opens the endpoint, in a later task: StrictMode starts, stops and starts at once, and must open it only once. */
  start(): void;
  /** Closes the endpoint, also one that is still opening. The session can be started again. */
  stop(): void;
  /** Opens again after a failure. */
  readonly retry: () => void;
  /** Deletes the store, and opens a new one unless the session is stopped. If the store cannot be deleted, it is opened again. */
  readonly reset: () => Promise<void>;
}
