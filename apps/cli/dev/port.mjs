// Opens workerd's listening socket. This process keeps it open, so that connections queue in its backlog while workerd
// restarts.

/** @import { ListenHost } from "./listen_host.mjs" */
import { once } from "node:events";
import net from "node:net";
import { Worker } from "node:worker_threads";
import { Failure } from "../shared/failure.mjs";
import { retryBriefly } from "./retry.mjs";

/**
 * workerd's listening socket. If `descriptor` is absent, workerd must bind the port itself.
 *
 * @typedef {{ host: ListenHost, port: number, descriptor?: number }} Socket
 */

/** How many connections may wait for workerd. */
const BACKLOG = 4_096;

/**
 * The source of a worker thread that holds the socket open without accepting connections. Node accepts on every socket
 * that it listens on, so the thread listens and then blocks forever.
 */
const HOLDER_SCRIPT = `
  const { parentPort, workerData } = require("node:worker_threads");
  const server = require("node:net").createServer().listen(workerData, () => {
    parentPort.postMessage({ port: server.address().port, descriptor: server._handle.fd });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });`;

/** Checks that a port is free and returns its number, or rejects with advice. Port 0 picks a free one. */
export function checkPort(/** @type {ListenHost} */ host, /** @type {number} */ port) {
  return retryBriefly(async () => {
    const server = net.createServer((socket) => socket.destroy()).listen(port, host.address);
    await once(server, "listening").catch((error) => Promise.reject(portUnavailableError(port, error)));
    const address = /** @type {net.AddressInfo} */ (server.address());
    await once(server.close(), "close");
    return address.port;
  });
}

/** @returns {Promise<Socket>} A socket that listens until this process ends. Port 0 picks a free one. */
export async function holdPort(/** @type {ListenHost} */ host, /** @type {number} */ port) {
  // Windows cannot pass a socket to a child.
  if (process.platform === "win32") return { host, port: await checkPort(host, port) };
  const workerData = { host: host.address, port, backlog: BACKLOG };
  const holder = new Worker(HOLDER_SCRIPT, { eval: true, workerData });
  const [socket] = await once(holder, "message").catch((error) => Promise.reject(portUnavailableError(port, error)));
  holder.unref();
  return { host, ...socket };
}

function portUnavailableError(/** @type {number} */ port, /** @type {NodeJS.ErrnoException} */ { code }) {
  if (code === "EADDRNOTAVAIL") return new Failure("the --host address does not belong to this machine");
  const problem =
    code === "EADDRINUSE" ? "is in use: stop the program that is using it, or" : `cannot be opened (${code}):`;
  return new Failure(`port ${port} ${problem} choose another port with --port (0 picks a free one)`);
}
