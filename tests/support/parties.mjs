// @ts-nocheck
// Programs and users' devices in the test's own process. Every one reaches the deployment over a delayed link.

import { after, before } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { DELAYED_LINK } from "./deployment.mjs";
import { Machine } from "./machine.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "./users.mjs";

/** Starts a deployment for the calling file. Each endpoint has a store of its name, and is closed after its test. */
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
