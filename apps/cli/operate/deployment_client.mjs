// Sends commands to a running deployment. A request or response is one line of JSON, followed by raw bytes.

import {
  Failure,
  TemporaryFailure,
  fetchWholeResponse,
  httpFailure,
  parseSecureUrl,
  withRetries,
} from "../shared/failure.mjs";
import { REJECTS_TOKEN, requireOperatorToken } from "../shared/secrets.mjs";

/** The maximum number of items that `forEachInParallel` processes concurrently. */
const PARALLEL_ITEMS = 4;

/** The default path prefix under which an app's Worker serves the backend. */
const APP_PREFIX = "/conclave";

/** The header that distinguishes the deployment's own responses from those of a proxy or another server. */
const DEPLOYMENT_HEADER = "conclave-operator";

/** Part of the error message that the Registry reports when its key is pinned but its storage is empty. */
export const REGISTRY_LOST_MESSAGE = "waiting for a restore";

/**
 * @typedef {{
 *   name: string, state: string, bytes: number | null, error: string | null, reshardTo?: number,
 *   isAbortingReshard?: true, archive?: { bytes: number, advice: string[], needsMoreShards?: boolean },
 * }} ObjectStatus
 * @typedef {{
 *   identifier: string, version: string, shards: number, shardCapacityBytes: number, routerInstance: string | null,
 *   lastSequenceId: number | null, closedBoundary: number | null, sequencerEpoch: number | null, serving: boolean,
 *   error: string | null, objects: ObjectStatus[], settings: [label: string, text: string][],
 *   registry: { firstKey: string, isPinned: boolean } | null,
 * }} Status
 * @typedef {{
 *   backup: string, identifier: string, shards: number, version: string, takenMs: number,
 *   schemaVersions: Record<string, number>, objects: string[], hasFiles: boolean,
 *   registry?: { firstKey: string, isPinned: boolean },
 * }} Snapshot
 * @typedef {{ name: string, state: string, registeredMs: number, openedMs: number, retiredMs: number | null }} Device
 * @typedef {{ topics: string[], files: string[] }} ErasedData
 * @typedef {{ envelopes: number, bytes: number }} Usage
 * @typedef {{
 *   "status": Status,
 *   "largest-topics": { topics: (Usage & { topic: string })[], scanned: number, cursor: unknown },
 *   "largest-callers": { callers: (Usage & { caller: string })[] },
 *   "delete-topic": { deleted: number, cursor: unknown },
 *   "delete-file": { deleted: number },
 *   "suspend-name": { changed: boolean, isKnown: boolean },
 *   "resume-name": { changed: boolean },
 *   "suspend-caller": { changed: boolean },
 *   "resume-caller": { changed: boolean },
 *   "suspended": { names: string[], callers: string[] },
 *   "devices": { devices: Device[], hasMore: boolean },
 *   "retire-device": { changed: boolean },
 *   "retire-user": { devices: string[], next: string | null },
 *   "erase-user": { devices: number, wasSuspended: boolean },
 *   "erased-devices": { names: string[] },
 *   "uploads": { files: string[] },
 *   "remember-erased": unknown,
 *   "list-erased": ErasedData & { next: number | null },
 *   "delete-erased": { isDone: boolean },
 *   "name-token": { token: string },
 *   "rotate-key": { key: string, signsFromMs: number },
 *   "backup-begin": Snapshot,
 *   "backup-page": { sha256: string, cursor: string | null },
 *   "backup-end": unknown,
 *   "compare-registry": import("./restore_registry.mjs").PageComparison,
 *   "restore-begin": { restore: string },
 *   "restore-piece": unknown,
 *   "restore-page": unknown,
 *   "restore-finish": { routerInstance: string },
 *   "reshard": { id?: string, pausedMs?: number } & (
 *     | { stage: "copying", bytes: number }
 *     | { stage: "catching-up" | "paused", changes: number }
 *     | { stage: "pruning", deleted: number }
 *     | { stage: "done" }
 *   ),
 *   "abort-reshard": { aborted: boolean },
 * }} Responses
 */

/** The error thrown when the deployment itself, rather than a proxy, has received a command and rejected it. */
export class CommandRejection extends Failure {}

/** The operator's connection to a deployment. */
export class DeploymentClient {
  #token;
  #hasResponded = false;

  /** @param {string} url @param {string | undefined} token */
  constructor(url, token) {
    const { origin, pathname } = parseSecureUrl(url, "the deployment's address");
    this.url = origin + pathname.replace(/\/+$/, "");
    this.#token = token;
  }

  /**
   * Runs a command on the deployment and returns the JSON fields of the response.
   * @template {keyof Responses} C @param {C} command @param {object} fields
   */
  async call(command, fields = {}) {
    return (await this.callWithData(command, fields)).fields;
  }

  /**
   * Runs a command whose request or response carries raw bytes after the JSON fields.
   * @template {keyof Responses} C @param {C} command @param {object} fields @param {Uint8Array} data
   * @returns {Promise<{ fields: Responses[C], data: Buffer }>}
   */
  callWithData(command, fields, data = new Uint8Array()) {
    const attempt = () => this.callWithDataOnce(command, fields, data);
    // Do not retry before the first successful response, so that a wrong address fails immediately. Never retry a key
    // rotation, which would create a second key.
    return this.#hasResponded && command !== "rotate-key" ? withRetries(attempt) : attempt();
  }

  /**
   * Like `callWithData`, without retries.
   * @template {keyof Responses} C @param {C} command @param {object} fields @param {Uint8Array} data
   * @returns {Promise<{ fields: Responses[C], data: Buffer }>}
   */
  callWithDataOnce(command, fields, data = new Uint8Array()) {
    return this.#send(command, Buffer.concat([Buffer.from(`${JSON.stringify(fields)}\n`), data]));
  }

  /**
   * Sends one command over HTTP. An address without a path may belong to an app, so if the backend is not found there,
   * this tries `APP_PREFIX` and, on success, appends it to `url`.
   */
  async #postWithPrefixFallback(/** @type {string} */ command, /** @type {Buffer<ArrayBuffer>} */ body) {
    const token = requireOperatorToken(this.url, this.#token);
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/octet-stream" };
    const sendTo = (/** @type {string} */ url) =>
      fetchWholeResponse(new Request(`${url}/operator/${command}`, { method: "POST", headers, body }));
    const directResponse = await sendTo(this.url);
    if (directResponse.headers.has(DEPLOYMENT_HEADER) || this.#hasResponded || new URL(this.url).pathname !== "/")
      return directResponse;
    const prefixed = await sendTo(this.url + APP_PREFIX);
    if (!prefixed.headers.has(DEPLOYMENT_HEADER)) return directResponse;
    this.url += APP_PREFIX;
    return prefixed;
  }

  async #send(/** @type {string} */ command, /** @type {Buffer<ArrayBuffer>} */ request) {
    const { status, headers, body } = await this.#postWithPrefixFallback(command, request);
    if (!headers.has(DEPLOYMENT_HEADER)) {
      throw httpFailure(
        status,
        `a proxy or another server at ${this.url} intercepted the ${command} request and returned HTTP ${status}; ` +
          (status === 413
            ? "raise its request body size limit"
            : "check the address and its path, the proxy and the deployment's log"),
      );
    }
    if (status === 401) throw new Failure(`${this.url} ${REJECTS_TOKEN}`);
    if (status === 404)
      throw new Failure(
        `operator commands are disabled at ${this.url}; set the deployment's CONCLAVE_OPERATOR_TOKEN secret to enable them`,
      );
    const lineEnd = body.indexOf("\n") + 1;
    let fields;
    try {
      fields = JSON.parse(body.toString("utf8", 0, lineEnd));
    } catch {
      // Expected: `JSON.parse` throws if the response is not JSON. The HTTP status makes a more useful error than the
      // parser's message.
      const advice =
        status === 503
          ? 'a variable may be invalid, so search its log for "nothing is served"'
          : "check the address and the deployment's log";
      throw httpFailure(status, `${this.url} returned an unexpected response (HTTP ${status}); ${advice}`);
    }
    if (status !== 200)
      throw new (status === 503 ? TemporaryFailure : CommandRejection)(fields?.error ?? `HTTP ${status}`);
    this.#hasResponded = true;
    return { fields, data: body.subarray(lineEnd) };
  }
}

/**
 * Runs `work` for each item with limited concurrency. The first failure aborts `signal`, which tells the calls in
 * flight to stop, and is then rethrown.
 * @template T @param {T[]} items @param {(item: T, signal: AbortSignal) => Promise<void>} work
 */
export async function forEachInParallel(items, work) {
  const failed = new AbortController();
  const waiting = items.values();
  await Promise.all(
    Array.from({ length: PARALLEL_ITEMS }, async () => {
      for (const item of waiting) {
        if (failed.signal.aborted) return;
        await work(item, failed.signal).catch((error) => failed.abort(error));
      }
    }),
  );
  failed.signal.throwIfAborted();
}
