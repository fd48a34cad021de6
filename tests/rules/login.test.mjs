// Tests the browser's record of who is signed out, with a fake page and a fake deployment. browser/sign_out.test.mjs
// tests what real tabs show.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { RegistryService } from "../../web-client/ts/backend/transport/protobuf.ts";
import { CallFailure, localStatus } from "../../web-client/ts/backend/transport/status.ts";
import { encode } from "../../web-client/ts/backend/transport/wire.ts";
import { parseLogin } from "../../web-client/ts/deployment/login.ts";
import { admitLogin } from "../../web-client/ts/endpoint/login/admit_login.ts";
import { LoginClient } from "../../web-client/ts/endpoint/login/login_client.ts";
import { LoginRecord } from "../../web-client/ts/endpoint/login/login_record.ts";
import { LoginWatcher } from "../../web-client/ts/endpoint/login/login_watcher.ts";
import { createEndpointOpener } from "../../web-client/ts/react/endpoint_opener.ts";
import { EndpointSession } from "../../web-client/ts/react/endpoint_session.ts";
import { until } from "../support/until.mjs";

const ANN = await parseLogin("user:ann");

/** Installs an empty page. The deployment names `caller` as the logged-in user, and is unreachable without one. */
function browser() {
  const items = new Map();
  const page = new EventTarget();
  Object.defineProperty(globalThis, "localStorage", {
    configurable: true,
    value: {
      getItem: (key) => items.get(key) ?? null,
      setItem: (key, text) => items.set(key, text),
      removeItem: (key) => items.delete(key),
    },
  });
  Object.assign(globalThis, {
    document: { hidden: false },
    addEventListener: (type, listener) => page.addEventListener(type, listener),
    removeEventListener: (type, listener) => page.removeEventListener(type, listener),
  });
  const world = {
    caller: "ann",
    becomeVisible: () => page.dispatchEvent(new Event("visibilitychange")),
    input: (type) => page.dispatchEvent(new Event(type)),
    connection: {
      treatCredentialAsLogin: () => undefined,
      async unary() {
        if (world.caller === undefined) throw new CallFailure(localStatus("unavailable", "the network is down"));
        return { message: encode(RegistryService.method.getCaller.output, { userId: world.caller }) };
      },
    },
  };
  return world;
}

test("a tab tells the engine to doubt its socket's login when another user is found, or at a sign-out", async (t) => {
  for (const end of [
    (world) => ((world.caller = "ben"), world.becomeVisible()),
    (_, tab) => tab.setState("signed-out"),
  ]) {
    const world = browser();
    const watcher = new LoginWatcher(world.connection, ANN, undefined);
    t.after(() => watcher.stop());
    const call = t.mock.fn(async () => undefined);
    new LoginClient({ call, closed: new Promise(() => undefined) }, watcher, true);
    end(world, watcher);
    await watcher.checking;
    assert.deepEqual(
      call.mock.calls.map(({ arguments: [operation] }) => operation),
      ["doubtLogin"],
    );
    watcher.stop();
  }
});

test("a tab that confirms its login clears another tab's record that it had ended, and then works offline", async (t) => {
  const world = browser();
  const watcher = new LoginWatcher(world.connection, ANN, undefined);
  t.after(() => watcher.stop());
  const record = new LoginRecord(ANN);
  record.markEnded();
  await setImmediate();
  await watcher.checking;
  // A tab with another credential would record it again, and the two tabs would call the deployment in a loop.
  assert.equal(record.entry.state, "ended");

  world.becomeVisible();
  await watcher.checking;
  world.caller = undefined;
  world.becomeVisible();
  await watcher.checking;
  assert.equal(watcher.state, "signed-in");
  assert.deepEqual(await admitLogin(world.connection, { user: ANN.user }), ANN);
});

for (const type of ["keydown", "pointerdown", "click"]) {
  test(`a ${type} after a pause checks the login, and continuous input does not`, async (t) => {
    t.mock.timers.enable({ apis: ["Date"] });
    const world = browser();
    const watcher = new LoginWatcher(world.connection, ANN, undefined);
    t.after(() => watcher.stop());
    const inputAfter = async (ms) => {
      t.mock.timers.tick(ms);
      world.input(type);
      await watcher.checking;
      return watcher.state;
    };
    world.caller = "ben";
    assert.deepEqual([await inputAfter(1_999), await inputAfter(1_999)], ["signed-in", "signed-in"]);
    assert.equal(await inputAfter(2_000), "ended");
  });
}

for (const [login, options, outcome] of [
  ["a cookie", {}, "unauthenticated"],
  ["a token", { credential: "token" }, ANN.user],
  ["a header", { headers: { "x-login": "token" } }, ANN.user],
]) {
  test(`after another user has signed in with ${login}, opening offline results in ${outcome}`, async () => {
    const world = browser();
    await admitLogin(world.connection, options);
    world.caller = "ben";
    await admitLogin(world.connection, options);
    world.caller = undefined;
    const openOffline = (user) =>
      admitLogin(world.connection, { ...options, user }).then(
        (admitted) => admitted.user,
        ({ code }) => code,
      );
    assert.deepEqual([await openOffline(ANN.user), await openOffline("user:ben")], [outcome, "user:ben"]);
  });
}

for (const [state, isSignedOut] of [
  ["logout-failed", true],
  ["signed-out", false],
]) {
  test(`a page that loads after ${state} is ${isSignedOut ? "signed out" : "opening"} until it has an answer`, async (t) => {
    browser();
    new LoginRecord(ANN).set(state);
    const options = { url: "https://example.test", user: ANN.user };
    const open = t.mock.fn(() => new Promise(() => undefined));
    const session = new EndpointSession({ ...createEndpointOpener(options, () => options), open });
    t.after(() => session.stop());
    session.start();
    await until("the attempt to open", () => open.mock.callCount() === 1);
    assert.equal(session.isSignedOut, isSignedOut);
  });
}
