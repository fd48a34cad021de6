/**
 * Starts a worker that queues for the store on the page's behalf. The page then sends its requests to the owner like
 * any other tab.
 */
import { fromCore } from "../core_errors.js";
import { OpenError } from "../errors.js";
import { checkToken } from "../transport/credential.js";
import { abortable } from "../util/abort.js";
import { Deferred } from "../util/deferred.js";
import { describeError } from "../util/foreign_error.js";
import { isError } from "../util/kinds.js";
import { hold, onReleased, workerLockName } from "./lock.js";
import { onSuspend } from "./page_lifecycle.js";
/** How long a page waits for its worker's first message, including the time to load the script. */
const WORKER_WAIT_MS = 30_000;
/** How long a page waits for its worker to release the store before terminating it. */
const CLOSE_WAIT_MS = 5_000;
const failedEarly = new WeakSet();
/** Notes an error of the caller's own worker, whose script may fail to load before {@link runInWorker} listens to it. */
export function watchEarly(choice) {
  if (typeof choice !== "function") choice.addEventListener("error", noteLoadFailure);
}
function noteLoadFailure(event) {
  // An `ErrorEvent` comes from a script that is running.
  if (!("message" in event)) failedEarly.add(this);
}
/**
 * Starts the endpoint in a worker. Resolves when the worker has opened its `TabClient`.
 * The worker loads its script while `getSettings` runs, which may wait for the wasm module.
 * If `signal` aborts, waits a limited time for the worker to release the store, then rejects with the
 * signal's reason.
 *
 * @throws {@link OpenError} or {@link StoreError}; `module-unavailable` if the worker cannot start, does not respond or
 * dies.
 */
export async function runInWorker(choice, getSettings, credential, http, onOpening, signal) {
  const page = `conclave-page/${crypto.randomUUID()}`;
  const release = await hold(page, signal);
  let worker;
  let script;
  try {
    worker = typeof choice === "function" ? choice() : choice;
    script = "port" in worker ? worker.port : worker;
  } catch (cause) {
    // The script is of another origin, or the page's policy forbids it.
    release();
    throw workerUnavailable("can not be started", cause);
  }
  const { port1: port, port2: theirs } = new MessageChannel();
  const { promise: failed, reject: fail } = new Deferred();
  const ready = new Deferred();
  const closed = new Deferred();
  let hasStarted = false;
  let startTimer;
  const opening = new AbortController();
  port.onmessage = async ({ data }) => {
    if (!hasStarted) {
      hasStarted = true;
      clearTimeout(startTimer);
      // From here on, the release of this lock is the only sign that the worker has died.
      onReleased(workerLockName(page), opening.signal, () => fail(workerUnavailable("has ended")));
    }
    if (data.kind === "ready") ready.resolve();
    else if (data.kind === "closed") closed.resolve();
    else if (data.kind === "opening") onOpening?.(data.progress);
    else if (data.kind === "failed") fail(fromCore(data.failure));
    else if (data.kind === "credential" && typeof credential === "function") {
      const answer = await Promise.resolve()
        .then(credential)
        .then(checkToken)
        .then(
          (token) => ({ token }),
          (cause) => ({ failure: describeError(cause) }),
        );
      port.postMessage(answer);
    }
  };
  if (failedEarly.has(worker)) fail(workerUnavailable("can not be loaded"));
  worker.addEventListener("error", () => {
    // Errors after the start are not load failures, so ignore them.
    if (!hasStarted) fail(workerUnavailable("can not be loaded"));
  });
  const discard = () => {
    stopWatchingPage();
    closed.resolve();
    port.close();
    if (typeof choice === "function" && "terminate" in worker) worker.terminate();
    release();
  };
  // A dedicated worker is suspended with its page, and would keep the store. Any other worker sees that the page's lock is free.
  const stopWatchingPage = onSuspend(discard);
  const close = async () => {
    port.postMessage("close");
    const wait = setTimeout(closed.resolve, CLOSE_WAIT_MS);
    await closed.promise;
    clearTimeout(wait);
    discard();
  };
  try {
    const settings = await abortable(Promise.race([getSettings(), failed]), signal);
    const request = {
      settings,
      credential: typeof credential === "function" ? null : credential,
      http,
      page,
    };
    // Not earlier: a slow download of the module is not the worker's fault.
    startTimer = setTimeout(
      () => fail(workerUnavailable(`said nothing for ${WORKER_WAIT_MS / 1000} s`)),
      WORKER_WAIT_MS,
    );
    if ("port" in worker) worker.port.start();
    script.postMessage({ conclave: request }, [theirs]);
    await abortable(Promise.race([ready.promise, failed]), signal);
  } catch (thrown) {
    // Wait only for an aborted worker that has started, because it may hold the store's lock.
    if (!signal.aborted || !hasStarted) closed.resolve();
    await close();
    throw isError(thrown) && thrown.name === "DataCloneError"
      ? new OpenError("invalid-options", "`wasm` can not be handed to a worker in this form", { cause: thrown })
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
function workerUnavailable(what, cause) {
  return new OpenError("module-unavailable", `the worker's script ${what}`, { retryable: true, cause });
}
