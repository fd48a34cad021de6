// Reaches behind an endpoint of the built package, which does not export `endpoint/internals.ts`.

/** @param {any} endpoint */
export const internalsOf = (endpoint) => endpoint[Symbol.for("conclave.internals")]();

/**
 * Waits like `endpoint.settled()`, but neither reports nor records a post that remains unsent.
 *
 * @param {object} endpoint
 */
export async function waitUntilIdle(endpoint, quietMs = 1_000) {
  const { pendingSends, client } = internalsOf(endpoint);
  await pendingSends.waitUntilEmpty();
  await client.call("flushOutbox", [true]);
  await client.call("settled", [quietMs]);
}
