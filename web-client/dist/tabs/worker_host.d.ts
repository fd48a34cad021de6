import type { EndpointSettings } from "../owner/local_endpoint.js";
import { type Credential } from "../transport/credential.js";
import type { HttpSettings } from "../transport/http_options.js";
import type { EndpointOptions, OpeningProgress } from "../types.js";
/** A worker that the app keeps, or a function that starts one for this endpoint. Only the second kind is ever terminated. */
export type WorkerChoice = Worker | SharedWorker | (() => Worker | SharedWorker);
/** The request that a page sends to its worker, together with a port for the replies. */
export interface WorkerRequest {
  readonly settings: EndpointSettings;
  /** A bearer token, or `null` if the worker must ask the page for one. */
  readonly credential: string | null | undefined;
  readonly http: HttpSettings;
  /** The lock that the page holds while it lives. */
  readonly page: string;
}
/** A message from a worker to its page. */
export type WorkerMessage =
  | {
      readonly kind: "started" | "ready" | "closed";
    }
  | {
      readonly kind: "failed";
      readonly failure: object;
    }
  | {
      readonly kind: "opening";
      readonly progress: OpeningProgress;
    }
  | {
      readonly kind: "credential";
    };
/** The page's answer to a worker that asks for a token. */
export type TokenAnswer =
  | {
      readonly token: string;
    }
  | {
      readonly failure: string;
    };
/** A worker that runs the endpoint for this page. */
export interface RunningWorker {
  /** Resolves if the worker dies. Rejects if the endpoint in the worker fails. */
  readonly ended: Promise<void>;
  /** Asks the worker to release the store. */
  close(): Promise<void>;
}
/** Notes an error of the caller's own worker, whose script may fail to load before {@link runInWorker} listens to it. */
export declare function watchEarly(choice: WorkerChoice): void;
/**
 * Starts the endpoint in a worker. Resolves when the worker has opened its `TabClient`.
 * The worker loads its script while `getSettings` runs, which may wait for the wasm module.
 * If `signal` aborts, waits a limited time for the worker to release the store, then rejects with the
 * signal's reason.
 *
 * @throws {@link OpenError} or {@link StoreError}; `module-unavailable` if the worker cannot start, does not respond or
 * dies.
 */
export declare function runInWorker(
  choice: WorkerChoice,
  getSettings: () => Promise<EndpointSettings>,
  credential: Credential | undefined,
  http: HttpSettings,
  onOpening: EndpointOptions["onOpening"],
  signal: AbortSignal,
): Promise<RunningWorker>;
