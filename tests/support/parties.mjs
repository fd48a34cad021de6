// @ts-nocheck
// Opens agents and user devices in the test process. They all connect to the deployment over a link with added latency.

import { after, before } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { DELAYED_LINK } from "./deployment.mjs";
import { Machine } from "./machine.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "./users.mjs";

/**
 * Starts a deployment for the calling test file, and returns helpers that open endpoints on it. Each endpoint uses a
 * store file named after it, and is closed when its test ends.
 */
export function setUpParties() {
  const machine = new Machine();
  before(() =>
    machine.start({ ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true", CONCLAVE_LIMITS_FACTOR: 100 }, DELAYED_LINK),
  );
  after(() => machine.stop());

  const placeOf = (store) => ({ url: machine.url, store: machine.file(`${store}.db`) });
  async function open(t, store, options) {
    const endpoint = await Endpoint.open({ ...placeOf(store), ...options });
    t.after(endpoint.close);
    return endpoint;
  }
  return {
    placeOf,
    program: (t, name, options) => open(t, name, { name, credential: PROGRAM_KEY, ...options }),
    device: async (t, user, name = "laptop", options = {}) =>
      open(t, `${user}-${name}`, { credential: await loginToken(user), ...options }),
  };
}
