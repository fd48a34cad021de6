/**
 * Starts a worker that queues for the store's lock on the page's behalf, because the engine's work would otherwise
 * block the page. Whichever context gets the lock runs the engine, and the page sends its calls there like any other
 * tab. `tabs/worker.ts` is the worker's side.
 */
import type { Log } from "../rules/log/log.js";
import type { Level, LogRecord } from "../rules/log/logger.js";
import { deserializeError } from "../wasm/core_errors.js";
import { ConclaveError } from "../rules/errors.js";
import type { OpeningListener, StoreReadable } from "../owner/early_read_server.js";
import type { EndpointSettings } from "../owner/settings.js";
import { checkToken, type Credential } from "../backend/transport/credential.js";
import type { HttpSettings } from "../backend/transport/http_options.js";
import type { OpeningProgress } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import { Deferred } from "../rules/util/deferred.js";
import { describeError } from "../rules/util/foreign_error.js";
import { isError } from "../rules/util/type_guards.js";
import { acquireLock, onReleased, workerLockName } from "../hosts/browser/web_locks.js";
import { onSuspend, onVisible } from "../hosts/browser/page_lifecycle.js";
import type { DirectPortMessage, PagePort } from "./direct_worker_port.js";

/**
 * A worker that the app manages itself, or a function that starts one for this endpoint. Only a worker started through
 * the function is ever terminated.
 */
export type WorkerOrFactory = Worker | SharedWorker | (() => Worker | SharedWorker);

/**
 * How long a page waits for its worker's first message, including the time to load the script. The timeout also covers
 * a missing shared worker script, for which Chromium fails to fire `error` a few times in a thousand.
 */
const WORKER_WAIT_MS = 30_000;

/** How long a page waits for its worker to release the store before terminating it. */
const CLOSE_WAIT_MS = 5_000;

/** The start message that a page sends to its worker, along with a port for the replies. */
export interface WorkerStartMessage {
  readonly settings: EndpointSettings;
  /** A bearer token, or `null` if the worker must request tokens from the page. */
  readonly credential: string | null | undefined;
  readonly http: HttpSettings;
  /** The log levels that the page's logger has enabled. */
  readonly logLevels: readonly Level[];
  /** The name of the lock that the page holds for as long as it is alive. */
  readonly page: string;
  /** The page's tab id. */
  readonly tab: string;
}

/** A message from a worker to its page. */
export type WorkerMessage =
  | { readonly kind: "started" | "ready" | "closed" }
  | { readonly kind: "failed"; readonly failure: object }
  | { readonly kind: "opening"; readonly progress: OpeningProgress | StoreReadable }
  | { readonly kind: "credential" }
  | DirectPortMessage
  | LogRecord;

/** The page's response to its worker's request for a token. */
export type TokenResponse = { readonly token: string } | { readonly failure: string };

/** A worker that runs the endpoint for this page. */
export interface RunningWorker {
  /** Resolves if the worker dies, and rejects if the endpoint in the worker fails. */
  readonly ended: Promise<void>;
  /** Asks the worker to release the store. */
  close(): Promise<void>;
}

/**
 * What a page supplies to the worker that it starts. Valid until the page leaves the store, at which point `signal`
 * aborts.
 */
export interface PageContext {
  readonly pagePort: PagePort;
  readonly log: Log;
  readonly signal: AbortSignal;
}

const failedEarly = new WeakSet<Worker | SharedWorker>();

/**
 * Starts watching a caller-supplied worker for load errors, because its script may fail to load before
 * {@link runInWorker} adds its own listener.
 */
export function watchLoadErrors(choice: WorkerOrFactory): void {
  if (typeof choice !== "function") choice.addEventListener("error", recordLoadFailure);
}

/**
 * Starts a worker in advance, so that its script loads while the page finds out who is logged in. Returns a replacement
 * for `start` whose first call returns that worker. The worker is terminated if it is still unused when `unneeded`
 * aborts.
 */
export function preloadWorker(start: () => Worker, unneeded: AbortSignal): () => Worker {
  let spare: Worker | undefined;
  try {
    const worker = (spare = start());
    // Unlike a caller-supplied worker, this one is not running anything yet, so any error is a load failure.
    worker.addEventListener("error", () => failedEarly.add(worker));
  } catch {
    // Expected: starting the worker can throw a SecurityError. The next call of `start` throws it again, and it is
    // reported then.
  }
  const take = (): Worker | undefined => {
    const taken = spare;
    spare = undefined;
    return taken;
  };
  unneeded.addEventListener("abort", () => take()?.terminate());
  return () => take() ?? start();
}

function recordLoadFailure(this: Worker | SharedWorker, event: Event): void {
  // A load failure is a plain `Event`. An `ErrorEvent`, which has a message, comes from a script that is already
  // running.
  if (!("message" in event)) failedEarly.add(this);
}

/**
 * Starts the endpoint in a worker, and resolves once the worker has opened its `TabClient`. The worker loads its script
 * concurrently with `getSettings`, which may be waiting for the wasm module. If `signal` aborts, waits a limited time
 * for the worker to release the store, then rejects with the signal's reason.
 *
 * @throws {@link ConclaveError}; `module-unavailable` if the worker cannot start, does not respond or dies.
 */
export async function runInWorker(
  choice: WorkerOrFactory,
  getSettings: () => Promise<EndpointSettings>,
  credential: Credential | undefined,
  http: HttpSettings,
  onOpening: OpeningListener,
  { pagePort, log, signal }: PageContext,
): Promise<RunningWorker> {
  const page = `conclave-page/${crypto.randomUUID()}`;
  const release = await acquireLock(page, signal);
  let worker: Worker | SharedWorker;
  let script: Worker | MessagePort;
  try {
    worker = typeof choice === "function" ? choice() : choice;
    script = "port" in worker ? worker.port : worker;
  } catch (cause) {
    // The worker could not be created, because its script is cross-origin or the page's security policy forbids it.
    release();
    throw workerUnavailableError("cannot be started", cause);
  }
  const { port1: port, port2: theirs } = new MessageChannel();
  const { promise: failed, reject: fail } = new Deferred<never>();
  const ready = new Deferred();
  const closed = new Deferred();
  let hasStarted = false;
  let startTimer: ReturnType<typeof setTimeout> | undefined;
  const opening = new AbortController();
  const sendToWorker = (message: object): void =>
    port.postMessage({ kind: "tab-channel", message } satisfies DirectPortMessage);
  port.onmessage = async ({ data }: MessageEvent<WorkerMessage>) => {
    if (!hasStarted) {
      hasStarted = true;
      clearTimeout(startTimer);
      // From here on, the release of this lock is the only sign that the worker has died.
      onReleased(workerLockName(page), opening.signal, () => fail(workerUnavailableError("has stopped")));
    }
    if (data.kind === "tab-channel" || data.kind === "store-channel") pagePort.receive(data, sendToWorker);
    else if (data.kind === "ready") ready.resolve();
    else if (data.kind === "closed") closed.resolve();
    else if (data.kind === "opening") onOpening(data.progress);
    else if (data.kind === "log") log.forward(data);
    else if (data.kind === "failed") fail(deserializeError(data.failure));
    else if (data.kind === "credential" && typeof credential === "function") {
      const response: TokenResponse = await Promise.resolve()
        .then(credential)
        .then(checkToken)
        .then(
          (token) => ({ token }),
          (cause: unknown) => ({ failure: describeError(cause) }),
        );
      port.postMessage(response);
    }
  };
  if (failedEarly.has(worker)) fail(workerUnavailableError("cannot be loaded"));
  worker.addEventListener("error", () => {
    // Errors after the worker has started are not load failures, so ignore them.
    if (!hasStarted) fail(workerUnavailableError("cannot be loaded"));
  });
  const discard = (): void => {
    stopWatchingPage();
    stopWatchingVisibility();
    closed.resolve();
    port.close();
    if (typeof choice === "function" && "terminate" in worker) worker.terminate();
    release();
  };
  // A dedicated worker is suspended along with its page, and would keep holding the store, so discard it. Any other
  // worker notices that the page's lock has been released.
  const stopWatchingPage = onSuspend(discard);
  const stopWatchingVisibility = onVisible(() => port.postMessage("visible"));
  const close = async (): Promise<void> => {
    port.postMessage("close");
    const wait = setTimeout(closed.resolve, CLOSE_WAIT_MS);
    await closed.promise;
    clearTimeout(wait);
    discard();
  };
  try {
    const settings = await abortable(Promise.race([getSettings(), failed]), signal);
    const start: WorkerStartMessage = {
      settings,
      credential: typeof credential === "function" ? null : credential,
      http,
      logLevels: log.levels,
      page,
      tab: pagePort.tab,
    };
    // Start the timeout only now, so that a slow download of the wasm module does not count against the worker.
    startTimer = setTimeout(
      () => fail(workerUnavailableError(`did not respond within ${WORKER_WAIT_MS / 1000} s`)),
      WORKER_WAIT_MS,
    );
    if ("port" in worker) worker.port.start();
    script.postMessage({ conclave: start }, [theirs]);
    await abortable(Promise.race([ready.promise, failed]), signal);
  } catch (thrown) {
    // Wait for the worker to close only if it had started and was then aborted, because it may hold the store's lock.
    if (!signal.aborted || !hasStarted) closed.resolve();
    await close();
    throw isError(thrown) && thrown.name === "DataCloneError"
      ? new ConclaveError("invalid-options", "`wasm` cannot be passed to a worker in this form", { cause: thrown })
      : thrown;
  } finally {
    clearTimeout(startTimer);
    opening.abort();
  }
  const ended = new Deferred();
  failed.catch(ended.reject);
  onReleased(workerLockName(page), signal, ended.resolve);
  return { ended: ended.promise, close };
}

function workerUnavailableError(what: string, cause?: unknown): ConclaveError {
  return new ConclaveError("module-unavailable", `the worker's script ${what}`, { retryable: true, cause });
}
