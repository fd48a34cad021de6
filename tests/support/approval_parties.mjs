// @ts-nocheck
// Askers and devices for the tests of approvals. Every one reaches the deployment over a delayed link.

import assert from "node:assert/strict";
import { after, afterEach, before } from "node:test";
import { approvals } from "../../target/approvals-package/dist/index.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { DELAYED } from "./deployment.mjs";
import { Machine } from "./machine.mjs";
import { OPERATOR } from "./operator.mjs";
import { Relay } from "./relay.mjs";
import { until } from "./until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "./users.mjs";

export const ORDER = { key: "order 7", text: "Buy 3 chairs?", input: { total: 1240 } };

/** Starts a deployment for the calling file. Each endpoint has a store of its name, and is closed after its test. */
export function parties() {
  const machine = new Machine();
  before(() =>
    machine.start({ ...WITH_USERS, ...OPERATOR, CONCLAVE_FILES_ENABLED: "true", CONCLAVE_LIMITS_FACTOR: 100 }, DELAYED),
  );
  afterEach(() => machine.stopChildren());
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
      open(t, `${user}-${name}`, { credential: await loginOf(user), ...options }),
    /** In processes of their own, which a test can kill. */
    mortalProgram: (name) => machine.member(name, { ...placeOf(name), credential: PROGRAM_KEY }),
    mortalDevice: async (user) =>
      machine.member(undefined, { ...placeOf(`${user}-laptop`), credential: await loginOf(user) }),
    /** A link that a test can hold without stopping the others. */
    async ownLink(t) {
      const own = await Relay.start(machine.url);
      t.after(() => own.stop());
      return own;
    },
  };
}

/** The oldest open request of an asker. */
export const requestOn = (endpoint, { address }) => approvals(endpoint, { from: [address] }).next();

/** Waits until the device's newest request has these fields. */
export const shows = (endpoint, fields) =>
  until(`a request with ${JSON.stringify(fields)}`, async () => {
    const [newest] = (await approvals(endpoint).load()).requests;
    assert.partialDeepStrictEqual(newest, fields);
    return newest;
  });

/** Closes an endpoint when all that it has stored has left. */
export const leave = (endpoint) => endpoint.settled({ quietMs: 0 }).then(endpoint.close);
