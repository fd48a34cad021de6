// Opens agents in the test process. An agent is much cheaper than a browser profile, so use one when a page just needs
// a conversation partner.

/** @import * as client from "@conclave/client" */
/** @import { Suite } from "./suite.mjs" */
import { afterEach } from "node:test";

const CLIENT = new URL("../../target/client-package/dist/node.js", import.meta.url).href;

/**
 * Returns a function that opens an agent on the suite's deployment. The agent is closed after the test.
 * @param {Suite} suite
 */
export function programOpener(suite) {
  /** @type {client.Endpoint[]} */
  const opened = [];
  afterEach(() => Promise.all(opened.splice(0).map((endpoint) => endpoint.close())));

  return async (/** @type {string} */ name) => {
    /** @type {typeof client} */
    const { Endpoint } = await import(CLIENT);
    const endpoint = await Endpoint.open({ url: suite.deployment.url, name, store: ":memory:" });
    opened.push(endpoint);
    return endpoint;
  };
}
