// Sends all but the last byte of large WebSocket messages, which the runtime would buffer outside any of our limits.

/** @import { Attacker } from "../flood.mjs" */
import { once } from "node:events";
import { NonReadingSocket } from "../subscriber.mjs";

export { listener as victim } from "../victims.mjs";

const MIB = 1 << 20;
const LENGTHS = [...Array(12).fill(31 * MIB), ...Array(40).fill(4 * MIB)];

/**
 * Keeps half-sent messages pending until `signal` aborts. In the returned counts, `sent` is the number of sockets that
 * have finished writing, and `closed` is the number that the deployment has closed.
 * @param {Attacker} target
 */
export async function attack({ url, address, signal, counts = {} }) {
  Object.assign(counts, { sent: 0, closed: 0 });
  const zeros = Buffer.alloc(31 * MIB);
  const open = async (/** @type {number} */ length) => {
    const { connection } = await NonReadingSocket.open(url, { address });
    // The header of a final binary frame, with an eight-byte length field and an all-zero mask.
    const head = Buffer.concat([Buffer.of(0x82, 0xff), Buffer.alloc(12)]);
    head.writeBigUInt64BE(BigInt(length), 2);
    connection.resume().on("close", () => (counts.closed += Number(!signal.aborted)));
    connection.write(head);
    connection.write(zeros.subarray(0, length - 1), () => (counts.sent += 1));
    return connection;
  };
  const connections = await Promise.all(LENGTHS.map(open));
  if (!signal.aborted) await once(signal, "abort");
  for (const connection of connections) connection.destroy();
  return counts;
}
