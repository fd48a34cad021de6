// Asks a Worker that has just started whether it serves.

import { once } from "node:events";
import { setTimeout } from "node:timers/promises";

// `fetch`, and an `import` of this module, load a second HTTP client. That would slow down every start.
const http = process.getBuiltinModule("node:http");

const CHECK = "/grpc.health.v1.Health/Check";
const GET_CONFIGURATION = "/xmtp.backend.v1.ConfigurationService/GetConfiguration";
const GET_INSTANCE = "/conclave.router.v1.RouterService/GetInstance";
const GET_SIGNER = "/conclave.registry.v1.RegistryService/GetSigner";

/** The reason of a backend that cannot fetch its key set, from `edge/src/authentication.rs`. It keeps trying. */
export const NO_KEYS = "the keys that tokens are signed with cannot be had";

/** The status that is about this module's own call, and says nothing about the backend's health. */
const UNAUTHENTICATED = "16";

/** The gRPC-Web frames of an empty request, and of the answer SERVING. */
const EMPTY = Buffer.of(0, 0, 0, 0, 0);
const SERVING = Buffer.of(0, 0, 0, 0, 2, 8, 1);

/** How long a Worker may answer that it does not serve, in milliseconds. It may still be fetching keys, for example. */
const REFUSES_MS_MAX = 5_000;

const PAUSE_MS = 50;

/** Whether the backend passes a health check. Fails if it does not answer. */
export async function isServing(/** @type {string} */ origin, /** @type {AbortSignal=} */ signal) {
  const { body } = await call(origin + CHECK, signal);
  return body.subarray(0, SERVING.length).equals(SERVING);
}

/**
 * Returns nothing as soon as the backend serves, or its reason if it keeps refusing. Only `signal` limits the wait.
 * @param {string} origin @param {AbortSignal} signal @param {string} [token] A backend with credentials gives most reasons only to a caller with one.
 */
export async function whyNotServing(origin, signal, token) {
  let givesUpAt = Infinity;
  while (Date.now() < givesUpAt) {
    // Expected: the runtime does not answer yet.
    const answer = await isServing(origin, signal).catch(() => undefined);
    if (answer) return undefined;
    givesUpAt = answer === undefined ? Infinity : Math.min(givesUpAt, Date.now() + REFUSES_MS_MAX);
    await setTimeout(PAUSE_MS, undefined, { signal });
  }
  // A health response has no field for the reason, but a call that needs the keys or the objects fails with it.
  for (const path of [GET_CONFIGURATION, GET_INSTANCE, GET_SIGNER]) {
    const { status, message } = await call(origin + path, signal, token);
    if (message !== undefined && status !== UNAUTHENTICATED) return message;
  }
  return "its health check fails";
}

/**
 * Makes a call with an empty request. `message` is the text of an error status.
 * @param {string} url @param {AbortSignal} [signal] @param {string} [token]
 */
async function call(url, signal, token) {
  const headers = { "content-type": "application/grpc-web+proto", ...(token && { authorization: `Bearer ${token}` }) };
  const request = http.request(url, { method: "POST", headers, agent: false, signal }).end(EMPTY);
  // An error after the response has begun also ends the response, and is reported there.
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
