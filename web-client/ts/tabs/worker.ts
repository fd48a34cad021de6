/**
 * The entry point of the web worker that runs the engine, whose work would otherwise block the page. It runs an
 * endpoint for each page that sends it a start message. `tabs/worker_host.ts` is the page's side.
 */
import { Log } from "../rules/log/log.js";
import { remoteLogger } from "../rules/log/logger.js";
import { serializeError } from "../wasm/core_errors.js";
import { browser } from "../hosts/browser/browser.js";
import { resetTakeoverBackoff } from "../hosts/browser/owner_watchdog.js";
import { requireKeyStorage } from "../hosts/browser/seed_vault.js";
import type { OpeningListener } from "../owner/early_read_server.js";
import { type DirectPortMessage, withDirectPort } from "./direct_worker_port.js";
import { inProcessTabOptions } from "./tab_options.js";
import { acquireLock, onReleased, workerLockName } from "../hosts/browser/web_locks.js";
import { TabClient } from "./tab_client.js";
import type { TokenResponse, WorkerMessage, WorkerStartMessage } from "./worker_host.js";
import { Connection } from "../backend/transport/connection.js";

const isSharedWorker = "onconnect" in globalThis;

/** Runs a `TabClient` on behalf of a page, until the page closes it or dies. */
async function servePage(
  port: MessagePort,
  { settings, credential, http, logLevels, page, tab }: WorkerStartMessage,
): Promise<void> {
  const ending = new AbortController();
  const post = (message: WorkerMessage): void => port.postMessage(message);
  const log = new Log(remoteLogger(logLevels, post), settings.user ?? settings.name);
  let resolveToken: (response: Promise<string>) => void = () => undefined;
  port.onmessage = ({ data }: MessageEvent<"close" | "visible" | TokenResponse | DirectPortMessage>) => {
    if (data === "close") ending.abort();
    else if (data === "visible") resetTakeoverBackoff();
    else if ("token" in data) resolveToken(Promise.resolve(data.token));
    else if ("failure" in data) resolveToken(Promise.reject(new Error(data.failure)));
  };
  // One resolver is enough: the connection requests only one token at a time.
  const requestToken = (): Promise<string> => {
    post({ kind: "credential" });
    return new Promise((resolve) => {
      resolveToken = resolve;
    });
  };
  const onOpening: OpeningListener = (progress) => post({ kind: "opening", progress });
  onReleased(page, ending.signal, () => ending.abort());
  // The page waits for this lock to detect that the worker is gone.
  await acquireLock(workerLockName(page), ending.signal).then(
    (release) => ending.signal.addEventListener("abort", release),
    // Expected: `store-unavailable` if Web Locks are missing, which opening the store reports below.
    () => undefined,
  );
  post({ kind: "started" });
  try {
    // Check up front that this shared worker can store keys, instead of failing later when it takes over from another
    // tab.
    if (isSharedWorker) await requireKeyStorage();
    const connection = new Connection(settings.url, credential === null ? requestToken : credential, http).withLog(log);
    if (settings.user !== undefined) connection.treatCredentialAsLogin();
    const peers = withDirectPort(browser.peers(settings.store), tab, port);
    const client = TabClient.join({ ...inProcessTabOptions(browser, settings, connection, onOpening), peers });
    await client.waitUntilOpen(ending.signal);
    const leave = (): void => void client.close().catch(log.failureHandler("closing"));
    ending.signal.addEventListener("abort", leave);
    if (ending.signal.aborted) leave();
    post({ kind: "ready" });
    const failure = await client.closed;
    if (failure !== undefined) post({ kind: "failed", failure: serializeError(failure) });
  } catch (thrown) {
    if (!ending.signal.aborted) post({ kind: "failed", failure: serializeError(thrown) });
  }
  post({ kind: "closed" });
}

/**
 * Listens for this package's start messages on `target`. Other messages are ignored, because a page may also use its
 * worker for its own purposes.
 */
function listenForStartMessages(target: EventTarget): void {
  target.addEventListener("message", (event) => {
    const { data, ports } = event as MessageEvent<{ conclave?: WorkerStartMessage } | null>;
    if (data?.conclave !== undefined && ports[0] !== undefined) void servePage(ports[0], data.conclave);
  });
}

if (isSharedWorker) {
  globalThis.addEventListener("connect", (event) => {
    const [port] = (event as MessageEvent).ports;
    if (port === undefined) return;
    listenForStartMessages(port);
    port.start();
  });
} else if (!("document" in globalThis) && typeof addEventListener === "function") {
  // Listen only in a worker: a page would accept messages from any window, and in Node nothing would send any.
  listenForStartMessages(globalThis);
}
