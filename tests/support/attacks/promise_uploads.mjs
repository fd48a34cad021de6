// Starts publishes whose declared lengths add up to the whole memory quota of three callers, but sends almost no data.

/** @import { Target } from "../flood.mjs" */
import { setMaxListeners } from "node:events";
import { PUBLISH, startRequest, call } from "../flood.mjs";
import { frame } from "../raw_http.mjs";

/** The declared upload lengths. Twice their sum fills a memory quota of 16 MiB. */
const LENGTHS = Array.from({ length: 27 }, (_, number) => Math.floor(2_080_000 * 0.75 ** number));
const SENT_BYTES = 200;

/**
 * Starts the uploads, and resolves with their number and the total bytes sent. They stay open until `cut` aborts.
 * @param {Target & { cut: AbortSignal }} target @param {Partial<Target>[]} callers
 */
export async function attack({ url, cut }, callers) {
  setMaxListeners(0, cut);
  for (const length of LENGTHS) {
    for (const caller of callers)
      startRequest({ url, cut, ...caller }, url + PUBLISH, length).write(Buffer.alloc(SENT_BYTES));
    // Complete a round trip between batches, so that the uploads arrive in order.
    await call({ url }, `${url}/grpc.health.v1.Health/Check`, frame(Buffer.alloc(0)));
  }
  const uploads = LENGTHS.length * callers.length;
  return { uploads, bytes: uploads * SENT_BYTES };
}
