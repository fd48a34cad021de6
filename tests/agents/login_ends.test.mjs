// Tests what views show once a user's login has ended, and the failures of `signOut`. browser/sign_out.test.mjs tests
// what needs tabs or a reload.

import assert from "node:assert/strict";
import { after, before, mock, test } from "node:test";
import { conversation, conversations, signOut } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { DELAYED_LINK, Deployment } from "../support/deployment.mjs";
import { Relay } from "../support/relay.mjs";
import { until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

let deployment;
before(async () => (deployment = await Deployment.start({ ...DELAYED_LINK, shards: 1, variables: WITH_USERS })));
after(() => deployment.stop());

const open = async (user, options) =>
  Endpoint.open({ url: deployment.url, credential: await loginToken(user), store: ":memory:", ...options });
const program = (name) => Endpoint.open({ url: deployment.url, name, credential: PROGRAM_KEY, store: ":memory:" });

/** Opens a device of `user` behind its own relay. Its `credential` returns the current value of `login.token`. */
async function deviceWithLogin(t, user) {
  const relay = await Relay.start(deployment.url);
  t.after(() => relay.stop());
  const login = { token: await loginToken(user) };
  const endpoint = await open(user, { url: relay.url, credential: () => login.token });
  t.after(() => endpoint.close());
  const becomes = (state) => until(`the state ${state}`, () => endpoint.state.connection.state === state);
  await becomes("online");
  return { endpoint, login, relay, becomes };
}

for (const [how, user, tokenAfter] of [
  ["the deployment rejects the token", "nils", () => loginToken("nils", { exp: 1 })],
  ["`credential` returns null", "olga", () => null],
]) {
  test(`views are empty and reject posts once ${how}, until the user is back`, async (t) => {
    const { endpoint, login, relay, becomes } = await deviceWithLogin(t, user);
    await using shop = await program(`${user}-shop`);
    await shop.accept(endpoint.address);
    const view = conversation(endpoint, shop.address);
    const list = conversations(endpoint);
    t.after(view.subscribe(() => undefined));
    await view.send("private");
    await until("the row", () => view.get().rows.length === 1);
    assert.equal((await list.load()).conversations.length, 1);

    login.token = await tokenAfter();
    relay.closeConnections();
    await until("the view to be empty", () => view.get().rows.length === 0);
    assert.deepEqual([view.get().error.code, list.get().conversations], ["unauthenticated", []]);
    await assert.rejects(view.send("by the next person"), { code: "unauthenticated" });

    login.token = await loginToken(user);
    await becomes("online");
    await until("the row to return", () => view.get().rows.length === 1 && view.get().error === undefined);
  });
}

test("a `credential` that throws hides nothing, because it may only have failed to reach its issuer", async (t) => {
  const { endpoint, login, relay, becomes } = await deviceWithLogin(t, "pia");
  let failures = 0;
  Object.defineProperty(login, "token", { get: () => Promise.reject(new Error(`failure ${++failures}`)) });
  relay.closeConnections();
  await becomes("offline");
  await until("several attempts", () => failures > 2);
  assert.equal(endpoint.state.connection.reason, "network");
});

test("signOut() rejects a named agent and bad options, and keeps a device that it cannot retire", async () => {
  await using shop = await program("quinns-shop");
  await assert.rejects(signOut(shop), { code: "no-user" });
  const network = { fetch };
  const logOut = mock.fn();
  await using quinn = await open("quinn", { fetch: (...request) => network.fetch(...request), logOut });
  for (const options of [{ deleteDevice: "yes" }, { retire: true }])
    await assert.rejects(signOut(quinn, options), { code: "invalid-options" });
  await assert.rejects(signOut(undefined), { code: "invalid-options" });
  network.fetch = () => Promise.reject(new TypeError("the network is down"));
  await assert.rejects(signOut(quinn, { deleteDevice: true }), { retryable: true });
  assert.deepEqual([(await quinn.closed).code, logOut.mock.callCount()], ["unauthenticated", 1]);
  await using again = await open("quinn");
  assert.equal(again.address, quinn.address);
});
