// Preload this module with `node --import` to kill `conclave-agent` just before it acknowledges a message.

import { internalsOf } from "./internals.mjs";

const bundled = "../../target/agent-package/dist/node_modules/@conclave/client/dist/node.js";
const { Endpoint } = await import(bundled);

const { open } = Endpoint;
Endpoint.open = async (/** @type {unknown} */ options) => {
  const endpoint = await open(options);
  const { client } = internalsOf(endpoint);
  const call = client.call.bind(client);
  client.call = (/** @type {unknown[]} */ ...args) =>
    args[0] === "acknowledge" ? process.kill(process.pid, "SIGKILL") : call(...args);
  return endpoint;
};
