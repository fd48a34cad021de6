// Opens many connections that send a few bytes and then stay silent.

/** @import { Attacker } from "./flood.mjs" */
import { once } from "node:events";
import net from "node:net";

const CONNECTING_MAX = 32;

/**
 * Opens `count` connections from `address`, sends `bytes` on each, and keeps them open until `signal` aborts. Resolves
 * with counters for the connections that are still open (`admitted`), were reset (`refused`) or were closed after a
 * timeout (`expired`). A test can pass `target.counts` to read the counters in the meantime.
 * @param {Attacker} target @param {number} count @param {string} bytes
 */
export async function holdConnections({ url, address, signal, counts = {} }, count, bytes) {
  const { hostname: host, port } = new URL(url);
  /** @type {Set<net.Socket>} */
  const open = new Set();
  Object.assign(counts, { admitted: 0, refused: 0, expired: 0 });
  /** @returns {Promise<unknown>} */
  const connect = () =>
    new Promise((resolve) => {
      const socket = net.connect({ host, port: Number(port), localAddress: address }, () =>
        socket.write(bytes, resolve),
      );
      counts.admitted = open.add(socket).size;
      socket
        .resume()
        .on("error", () => {})
        .on("close", (wasReset) => {
          open.delete(socket);
          resolve(undefined);
          if (signal.aborted) return;
          counts.admitted = open.size;
          counts[wasReset ? "refused" : "expired"] += 1;
        });
    });
  await Promise.all(
    Array.from({ length: CONNECTING_MAX }, async () => {
      while (counts.admitted + counts.refused + counts.expired < count && !signal.aborted) await connect();
    }),
  );
  if (!signal.aborted) await once(signal, "abort");
  for (const socket of open) socket.resetAndDestroy();
  return counts;
}
