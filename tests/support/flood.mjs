// Sends calls from a chosen source address, as fast as the deployment answers them. The attacks use it.

/** @import { Fields, GroupMessage } from "./messages.js" */
/** @import { Answer } from "./raw_http.mjs" */
import { randomFillSync } from "node:crypto";
import http from "node:http";
import { frame, grpcStatus, statusDetails } from "./raw_http.mjs";
import { encode } from "./wire.mjs";

/**
 * Where calls go, and how.
 * @typedef {object} Target
 * @property {string} url
 * @property {string} [address] The caller's own loopback address.
 * @property {AbortSignal} [cut] Breaks the connections.
 * @property {http.Agent} [agent] Without one, each call has a new connection.
 * @property {Record<string, string>} [headers]
 */
/** @typedef {Record<string, number>} Counts */
/**
 * @typedef {Target & { signal: AbortSignal, counts?: Counts }} Attacker A target that is called until `signal` aborts.
 */

export const PUBLISH = "/xmtp.backend.v1.PublishService/Publish";
export const QUERY = "/xmtp.backend.v1.QueryService/Query";

/**
 * The body of a call whose message has this type of the contract.
 * @param {string} type @param {Fields} fields
 */
export const encodeBody = (type, fields) => frame(encode(`xmtp.backend.v1.${type}`, fields));

/**
 * A copy of a group message with new random bytes at the end of its ciphertext, and optionally in another group.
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
 * Starts a request with a body of `length` bytes, and sends none of them. The signal `cut` breaks its connection.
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
 * Makes one call. Resolves with "ok", the category of the limit that refused it, "status N" or "cut".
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
 * Repeats a call on several connections until `target.signal` aborts. Resolves with the counts: `admitted`, `refused`,
 * the `bytes` of admitted requests, and one count for each reason of a refusal. A test can watch them as
 * `target.counts`.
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
 * Floods with one body, on connections that stay open. That is the fastest way to send small calls.
 * @param {Attacker} target @param {string} path @param {Buffer} body
 */
export function repeatCall(target, path, body) {
  const agent = new http.Agent({ keepAlive: true });
  return flood({ ...target, agent }, { connections: 16, path, body: () => body }).finally(() => agent.destroy());
}
