// Runs an endpoint in its own process, in any runtime, controlled by `Member` in machine.mjs. Each line on stdin
// contains a function to run. The command-line argument contains the options for `Endpoint.open` as JSON.

import process from "node:process";
import { createInterface } from "node:readline";
import * as client from "@conclave/client";
import * as app from "@conclave/client/app";

/** @param {number} id @param {() => Promise<unknown>} work */
const respond = (id, work) =>
  work().then(
    (result) => console.log(JSON.stringify({ id, result })),
    ({ name, code, message, retryable, cause }) =>
      console.log(JSON.stringify({ id, error: { name, code, message, retryable, causeCode: cause?.code } })),
  );

let endpoint = /** @type {client.Endpoint | undefined} */ (undefined);
await respond(0, async () => {
  const begin = performance.now();
  endpoint = await client.Endpoint.open(JSON.parse(process.argv[2]));
  return performance.now() - begin;
});
for await (const line of createInterface({ input: process.stdin })) {
  const { id, source, argument } = JSON.parse(line);
  // oxlint-disable-next-line no-eval -- The test sends its functions as text.
  void respond(id, async () => (0, eval)(source)(endpoint, argument, { ...client, ...app }));
}
await endpoint?.close();
