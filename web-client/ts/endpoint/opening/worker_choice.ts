/**
 * Decides whether the engine runs in a worker, and in which one. A worker is used where possible, because the engine
 * would otherwise block the page.
 */
import { errorFields } from "../../rules/log/line.js";
import { whenSettled } from "../../rules/util/when_settled.js";
import { startDedicatedWorker, startSharedWorker } from "../../worker_starters.js";
import { compileCore } from "../../wasm/core.js";
import { ConclaveError, hasCode, invalidOptionsError } from "../../rules/errors.js";
import type { OpeningListener } from "../../owner/early_read_server.js";
import type { EndpointSettings } from "../../owner/settings.js";
import {
  type PageContext,
  preloadWorker,
  runInWorker,
  type RunningWorker,
  watchLoadErrors,
  type WorkerOrFactory,
} from "../../tabs/worker_host.js";
import { parseHttpOptions } from "../../backend/transport/http_options.js";
import type { OpeningOptions } from "./open_options.js";
import { isUrl } from "../../rules/util/type_guards.js";

type WorkerStarter = (settings: EndpointSettings, visit: PageContext) => Promise<RunningWorker | undefined>;

/**
 * Returns a function that starts a worker, or `undefined` if the endpoint should run in this context. The package's
 * dedicated worker starts loading immediately, and is discarded if `openingEnded` aborts before it is used.
 */
export function prepareWorkerStarter(
  options: OpeningOptions,
  onOpening: OpeningListener,
  openingEnded: AbortSignal,
): WorkerStarter | undefined {
  const { worker, credential, wasm } = options;
  if (worker === undefined) return prepareDefaultStarter(options, onOpening, openingEnded);
  if (worker === false) return undefined;
  const isOwn =
    typeof worker === "function" ||
    (typeof worker === "object" && worker !== null && ("postMessage" in worker || "port" in worker));
  if (worker !== "shared" && worker !== "dedicated" && !isOwn)
    throw invalidOptionsError('`worker` must be "shared", "dedicated", false, a worker or a function');
  const conflict = conflictWithWorker(options);
  if (conflict !== undefined) throw invalidOptionsError(conflict);
  // Some contexts, such as certain workers, cannot start a worker, so the endpoint runs in the current context.
  if (!isOwn && typeof Worker === "undefined") return undefined;
  const address = isUrl(wasm) || typeof wasm === "string" ? new URL(String(wasm), location.href).href : wasm;
  const choice = isOwn
    ? worker
    : worker === "shared" && typeof SharedWorker === "function"
      ? startSharedWorker
      : preloadWorker(startDedicatedWorker, openingEnded);
  const http = parseHttpOptions(options);
  watchLoadErrors(choice);
  return (settings, visit) => {
    const runIn = (chosen: WorkerOrFactory) =>
      runInWorker(chosen, async () => ({ ...settings, wasm: address }), credential, http, onOpening, visit);
    return runIn(choice).catch((thrown: unknown) => {
      // WebKit's shared workers cannot store the agent's key.
      const cannotStore = thrown instanceof ConclaveError && thrown.code === "store-unavailable";
      if (choice === startSharedWorker && cannotStore) return runIn(startDedicatedWorker);
      throw thrown;
    });
  };
}

/**
 * Returns the worker starter for when the `worker` option is omitted, which uses a dedicated worker if the page can
 * start one. The page compiles the wasm module and posts it to the worker, so that all of the page's endpoints share
 * one download and the page can take over while offline.
 */
function prepareDefaultStarter(
  options: OpeningOptions,
  onOpening: OpeningListener,
  openingEnded: AbortSignal,
): WorkerStarter | undefined {
  if (!("document" in globalThis) || typeof Worker === "undefined" || conflictWithWorker(options) !== undefined)
    return undefined;
  const http = parseHttpOptions(options);
  // Start downloading both the wasm module and the worker now. A failure is reported when the worker is needed.
  void whenSettled(compileCore(options.wasm));
  const start = preloadWorker(startDedicatedWorker, openingEnded);
  return async (settings, visit) => {
    try {
      const withModule = async () => ({ ...settings, wasm: await compileCore(options.wasm) });
      return await runInWorker(start, withModule, options.credential, http, onOpening, visit);
    } catch (thrown) {
      // Fall back to the page if the worker did not start or cannot receive the module. If the error had another cause,
      // the page will run into it too.
      if (!hasCode(thrown, "module-unavailable", "invalid-options")) throw thrown;
      visit.log.info("no worker could start, so the endpoint runs in the page", errorFields(thrown));
      return undefined;
    }
  };
}

/** Returns an error message if one of the options is incompatible with running in a worker. */
function conflictWithWorker({ backend, fetch, share }: OpeningOptions): string | undefined {
  if (backend !== undefined) return "a worker uses its own connection: pass `url` instead of `backend`";
  if (fetch !== undefined)
    return "`fetch` cannot be passed to a worker: use `headers` and `credentials`, or replace `fetch` in a custom worker";
  return share === false ? "an endpoint in a worker is always shared: leave out `share`" : undefined;
}
