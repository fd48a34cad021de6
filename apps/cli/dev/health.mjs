// Health checks for a Worker that has just started.

import { once } from "node:events";
import { setTimeout } from "node:timers/promises";

// Using `fetch`, or importing `node:http`, would load a second HTTP client and slow down every startup.
const http = process.getBuiltinModule("node:http");

const CHECK = "/grpc.health.v1.Health/Check";
const GET_CONFIGURATION = "/xmtp.backend.v1.ConfigurationService/GetConfiguration";
const GET_INSTANCE = "/conclave.router.v1.RouterService/GetInstance";
const GET_SIGNER = "/conclave.registry.v1.RegistryService/GetSigner";

/**
 * The error message of a backend that cannot fetch its JWT key set, as defined in `edge/src/authentication.rs`. The
 * backend keeps retrying.
 */
export const NO_KEYS = "the keys for verifying tokens are unavailable";

/**
 * The gRPC status for a missing or invalid credential. It concerns only the probe itself, and says nothing about the
 * backend's health.
 */
const UNAUTHENTICATED = "16";

/** The gRPC-Web frames of an empty request and of a SERVING health response. */
const EMPTY = Buffer.of(0, 0, 0, 0, 0);
const SERVING = Buffer.of(0, 0, 0, 0, 2, 8, 1);

/**
 * How long a Worker may keep reporting that it is not serving, in milliseconds. It may still be fetching keys, for
 * example.
 */
const NOT_SERVING_MS_MAX = 5_000;

const PAUSE_MS = 50;

/** Returns whether the backend passes a health check. Rejects if it does not respond. */
export async function isServing(/** @type {string} */ origin, /** @type {AbortSignal=} */ signal) {
  const { body } = await sendEmptyGrpcRequest(origin + CHECK, signal);
  return body.subarray(0, SERVING.length).equals(SERVING);
}

/**
 * Polls the backend, and resolves with `undefined` once it is serving, or with the reason if it keeps failing its
 * health check. If it never responds, only `signal` ends the wait.
 * @param {string} origin
 * @param {AbortSignal} signal
 * @param {string} [token] A credential. With credentials enabled, the backend reveals most reasons only to
 *   authenticated callers.
 */
export async function waitUntilServing(origin, signal, token) {
  let givesUpAt = Infinity;
  while (Date.now() < givesUpAt) {
    // Expected: the runtime is not responding yet.
    const isHealthy = await isServing(origin, signal).catch(() => undefined);
    if (isHealthy) return undefined;
    givesUpAt = isHealthy === undefined ? Infinity : Math.min(givesUpAt, Date.now() + NOT_SERVING_MS_MAX);
    await setTimeout(PAUSE_MS, undefined, { signal });
  }
  // A health response has no field for the reason, but a call that needs the keys or the Durable Objects reports it in
  // its error.
  for (const path of [GET_CONFIGURATION, GET_INSTANCE, GET_SIGNER]) {
    const { status, message } = await sendEmptyGrpcRequest(origin + path, signal, token);
    if (message !== undefined && status !== UNAUTHENTICATED) return message;
  }
  // These calls also succeed if the backend has recovered since the last health check.
  return (await isServing(origin, signal)) ? undefined : "its health check is failing";
}

/**
 * Makes a gRPC-Web call with an empty request. The returned `message` is the error status's text, if any.
 * @param {string} url
 * @param {AbortSignal} [signal]
 * @param {string} [token]
 */
async function sendEmptyGrpcRequest(url, signal, token) {
  const headers = { "content-type": "application/grpc-web+proto", ...(token && { authorization: `Bearer ${token}` }) };
  const request = http.request(url, { method: "POST", headers, agent: false, signal }).end(EMPTY);
  // Ignore late request errors: once the response has started, they also abort the response and are reported there.
  const [response] = await once(
    request.on("error", () => {}),
    "response",
  );
  const body = Buffer.concat(await response.toArray());
  const field = (/** @type {string} */ name) =>
    response.headers[name] ?? new RegExp(`${name}: ?(.*)`).exec(body.toString("latin1"))?.[1];
  const encoded = field("grpc-message");
  return { body, status: field("grpc-status"), message: encoded ? decodeURIComponent(encoded) : undefined };
}
