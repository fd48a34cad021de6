// A helper for starting the auxiliary servers that tests run alongside a deployment.

/** @import { AddressInfo, Server } from "node:net" */
import { once } from "node:events";

/**
 * Listens on a free port of the loopback address, and returns the server's origin.
 * @param {Server} server
 */
export async function listen(server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${/** @type {AddressInfo} */ (server.address()).port}`;
}
