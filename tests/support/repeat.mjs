// Repeats one call on many connections, as a client that never waits.

import { setMaxListeners } from "node:events";
import http from "node:http";
import { frame } from "./raw.mjs";

const CONNECTIONS = 16;
const RESOURCE_EXHAUSTED = "8";

/** Sends the call from `address` until `signal` aborts. Counts the calls that a limit refused, and all others. */
export async function repeatCall({ url, address, signal, onRefused }, path, message, headers = {}) {
  const agent = new http.Agent({ keepAlive: true, localAddress: address });
  setMaxListeners(0, signal);
  const options = {
    method: "POST",
    agent,
    signal,
    headers: { "content-type": "application/grpc-web+proto", ...headers },
  };
  const body = frame(Buffer.from(message));
  const counts = { admitted: 0, refused: 0 };
  const call = () =>
    new Promise((resolve) => {
      const outgoing = http.request(new URL(path, url), options, (response) => {
        const isRefused = response.headers["grpc-status"] === RESOURCE_EXHAUSTED;
        counts[isRefused ? "refused" : "admitted"] += 1;
        if (isRefused) onRefused?.();
        response.on("close", resolve).resume();
      });
      outgoing.on("error", resolve).end(body);
    });
  await Promise.all(
    Array.from({ length: CONNECTIONS }, async () => {
      while (!signal.aborted) await call();
    }),
  );
  agent.destroy();
  return counts;
}
