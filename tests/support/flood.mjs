// Helpers for attack tests that flood a deployment with calls from a chosen source address, as fast as it responds.

/** @import { Fields, GroupMessage } from "./messages.js" */
/** @import { Answer } from "./raw_http.mjs" */
import { randomFillSync } from "node:crypto";
import http from "node:http";
import { frame, grpcStatus, statusDetails } from "./raw_http.mjs";
import { encode } from "./wire.mjs";

/**
 * The destination and connection settings for calls.
 * @typedef {object} Target
 * @property {string} url
 * @property {string} [address] The loopback address to send from.
 * @property {AbortSignal} [cut] Destroys the connections when it is aborted.
 * @property {http.Agent} [agent] If omitted, each call opens a new connection.
 * @property {Record<string, string>} [headers]
 */
/** @typedef {Record<string, number>} Counts */
/**
 * @typedef {Target & { signal: AbortSignal, counts?: Counts }} Attacker The settings for an attack, which continues
 *   until `signal` aborts.
 */

export const PUBLISH = "/xmtp.backend.v1.PublishService/Publish";
export const QUERY = "/xmtp.backend.v1.QueryService/Query";

/**
 * Encodes a framed request body that contains an `xmtp.backend.v1` message of the given type.
 * @param {string} type @param {Fields} fields
 */
export const encodeBody = (type, fields) => frame(encode(`xmtp.backend.v1.${type}`, fields));

/**
 * Returns a copy of a group message with the end of its ciphertext randomized. If `group` is given, it replaces the
 * group id.
 * @param {GroupMessage} envelope @param {Uint8Array} [group]
 */
export function randomVariant(envelope, group) {
  const GROUP_OFFSET = 5;
  const data = envelope.payload.value.data.slice();
  randomFillSync(data, data.length - 8);
  if (group) data.set(group, GROUP_OFFSET);
  return { payload: { case: "groupMessage", value: { data } } };
}

/**
 * Starts a request that declares a body of `length` bytes, without sending the body. Aborting `target.cut` destroys the
 * connection.
 * @param {Target} target @param {string} path @param {number} length
 */
export function startRequest({ url, address, cut, agent, headers }, path, length) {
  const request = http.request(new URL(path, url), {
    method: "POST",
    headers: { "content-type": "application/grpc-web+proto", "content-length": length, ...headers },
    localAddress: address,
    agent: agent ?? false,
    signal: cut,
  });
  return request.on("error", () => {});
}

/**
 * Makes one call and resolves with its outcome: "ok", the category of the limit that rejected it, "status N" for any
 * other error status, or "cut" if the connection failed.
 * @param {Target} target @param {string} path @param {Buffer} body @returns {Promise<string>}
 */
export function call(target, path, body) {
  return new Promise((resolve) => {
    const request = startRequest(target, path, body.length).on("error", () => resolve("cut"));
    request.on("response", (response) =>
      response
        .toArray()
        .then((chunks) => responseOutcome({ headers: response.headers, body: Buffer.concat(chunks) }))
        .then(resolve, () => resolve("cut")),
    );
    request.end(body);
  });
}

/** @param {Answer} response */
function responseOutcome(response) {
  const status = grpcStatus(response);
  if (status === 0) return "ok";
  return /^the (\w+) limit/.exec(statusDetails(response)?.message ?? "")?.[1] ?? `status ${status}`;
}

/**
 * Repeats a call on several connections until `target.signal` aborts. Resolves with counters for the `admitted` and
 * `refused` calls, the `bytes` of admitted requests, and each rejection reason. A test can pass `target.counts` to read
 * the counters while the flood is running.
 * @param {Attacker} target @param {{ connections: number, path: string, body: () => Buffer }} options
 */
export async function flood(target, { connections, path, body }) {
  const counts = target.counts ?? {};
  /** @param {string} name @param {number} number */
  const add = (name, number) => (counts[name] = (counts[name] ?? 0) + number);
  for (const name of ["admitted", "refused", "bytes"]) add(name, 0);
  const repeat = async () => {
    while (!target.signal.aborted) {
      const bytes = body();
      const outcome = await call(target, path, bytes);
      if (target.cut?.aborted) return;
      add(outcome === "ok" ? "admitted" : "refused", 1);
      if (outcome === "ok") add("bytes", bytes.length);
      else add(outcome, 1);
    }
  };
  await Promise.all(Array.from({ length: connections }, repeat));
  return counts;
}

/**
 * Floods the target with the same body over keep-alive connections, which is the fastest way to send small calls.
 * @param {Attacker} target @param {string} path @param {Buffer} body
 */
export function repeatCall(target, path, body) {
  const agent = new http.Agent({ keepAlive: true });
  return flood({ ...target, agent }, { connections: 16, path, body: () => body }).finally(() => agent.destroy());
}
