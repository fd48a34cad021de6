// Begins publishes whose declared lengths add up to all the memory of three callers, and sends almost nothing.

/** @import { Target } from "../flood.mjs" */
import { setMaxListeners } from "node:events";
import { PUBLISH, startRequest, call } from "../flood.mjs";
import { frame } from "../raw_http.mjs";

/** Counted twice, these fill a quota of 16 MiB. */
const LENGTHS = Array.from({ length: 27 }, (_, number) => Math.floor(2_080_000 * 0.75 ** number));
const SENT_BYTES = 200;

/**
 * Resolves with the number of uploads that have begun, and the bytes that they have sent. They stay until `cut` aborts.
 * @param {Target & { cut: AbortSignal }} target @param {Partial<Target>[]} callers
 */
export async function attack({ url, cut }, callers) {
  setMaxListeners(0, cut);
  for (const length of LENGTHS) {
    for (const caller of callers)
      startRequest({ url, cut, ...caller }, url + PUBLISH, length).write(Buffer.alloc(SENT_BYTES));
    // A whole call in between lets the uploads arrive in their order.
    await call({ url }, `${url}/grpc.health.v1.Health/Check`, frame(Buffer.alloc(0)));
  }
  const uploads = LENGTHS.length * callers.length;
  return { uploads, bytes: uploads * SENT_BYTES };
}
