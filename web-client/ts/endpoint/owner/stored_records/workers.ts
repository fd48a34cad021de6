/**
 * An endpoint verifies its stored records when it opens, which takes long on one thread. These are the extra workers that `pool.ts` spreads
 * that work over. The package's worker starts them from its own address, so a bundler has no further script to emit.
 */
import { compileCore, loadCore } from "../../module/core.js";
import { Deferred } from "../../../rules/util/deferred.js";
import type { Check, StartThreads } from "./pool.js";

/** The name that tells the package's worker script to verify records. */
export const CHECKER_NAME = "conclave-checker";

/** More would only wait for the thread that reads the store. */
const WORKERS_MAX = 8;

/** A worker that takes longer over an answer is given up. A browser may end a worker without an event. */
const ANSWER_WAIT_MS = 20_000;

/** Starts one worker for each core. Call it only in the package's own worker, after the module has loaded. */
export const startCheckers: StartThreads = (signal) => {
  const count = Math.min(navigator.hardwareConcurrency, WORKERS_MAX);
  return count < 2 ? [] : Array.from({ length: count }, () => startChecker(signal));
};

async function startChecker(signal: AbortSignal): Promise<Check> {
  const module = await compileCore(undefined);
  signal.throwIfAborted();
  const worker = new Worker(location.href, { type: isClassicWorker() ? "classic" : "module", name: CHECKER_NAME });
  const answers: Deferred<boolean>[] = [];
  let hasEnded = false;
  const end = (): void => {
    hasEnded = true;
    worker.terminate();
    for (const answer of answers.splice(0)) answer.reject(new Error("the worker has ended"));
  };
  signal.addEventListener("abort", end);
  worker.onerror = (event) => {
    // Otherwise the page would take it for an error of the endpoint's worker.
    event.preventDefault();
    end();
  };
  worker.onmessage = ({ data }: MessageEvent<boolean | null>) =>
    data === null ? end() : answers.shift()?.resolve(data);
  const ask = (message: Uint8Array | WebAssembly.Module): Promise<boolean> => {
    if (hasEnded) return Promise.reject(new Error("the worker has ended"));
    worker.postMessage(message);
    const answer = new Deferred<boolean>();
    const timer = setTimeout(end, ANSWER_WAIT_MS);
    answers.push(answer);
    return answer.promise.finally(() => clearTimeout(timer));
  };
  await ask(module);
  return ask;
}

/** Answers the messages of {@link startCheckers} in order: first the module, then batches. `null` reports a failure. */
export function serveChecks(): void {
  let checker: { check(batch: Uint8Array): boolean };
  const answer = async (message: Uint8Array | WebAssembly.Module): Promise<boolean> => {
    if (ArrayBuffer.isView(message)) return checker.check(message as Uint8Array);
    checker = new (await loadCore(message)).RecordChecker();
    return true;
  };
  addEventListener("message", ({ data }) => {
    answer(data).then(
      (verdict) => postMessage(verdict),
      // Expected: `module-unavailable`. The pool logs the end of this thread, and another thread verifies the records.
      () => postMessage(null),
    );
  });
}

/** Some bundlers turn a module worker into a classic one. Only that kind may call `importScripts`. */
function isClassicWorker(): boolean {
  try {
    (globalThis as unknown as { importScripts(): void }).importScripts();
    return true;
  } catch {
    // Expected: the TypeError of a module worker, which is the answer.
    return false;
  }
}
