// Tests the shells around the login's reducer, with a fake page and a fake deployment. browser/sign_out.test.mjs tests
// what real tabs show.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { RegistryService } from "../../web-client/ts/backend/transport/protobuf.ts";
import { CallFailure, localStatus } from "../../web-client/ts/backend/transport/status.ts";
import { encode } from "../../web-client/ts/backend/transport/wire.ts";
import { parseLogin } from "../../web-client/ts/deployment/login.ts";
import { admitLogin } from "../../web-client/ts/endpoint/login/admit_login.ts";
import { LoginClient } from "../../web-client/ts/endpoint/login/login_client.ts";
import { LoginNoteStore } from "../../web-client/ts/endpoint/login/login_notes.ts";
import { LoginWatcher } from "../../web-client/ts/endpoint/login/login_watcher.ts";
import {
  cancelPushSubscriptions,
  closeNotifications,
  notePushScope,
} from "../../web-client/ts/endpoint/push/browser_cleanup.ts";
import { createEndpointOpener } from "../../web-client/ts/react/endpoint_opener.ts";
import { EndpointSession } from "../../web-client/ts/react/endpoint_session.ts";
import { withContext } from "../../web-client/ts/rules/content/post_context.ts";
import { NOTIFICATION_TAG } from "../../web-client/ts/rules/push_subscription.ts";
import { until } from "../support/until.mjs";
import { MINUTE } from "../support/year/scheduler.mjs";
import { pdf, twoMembers } from "../support/year/two_members.mjs";

const ANN = await parseLogin("user:ann");
const URL_A = "https://example.test/a";
const URL_B = "https://example.test/b";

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
    items,
    becomeVisible: () => page.dispatchEvent(new Event("visibilitychange")),
    input: (type) => page.dispatchEvent(new Event(type)),
    connection: {
      url: URL_A,
      log: { failureHandler: () => assert.ifError },
      treatCredentialAsLogin: () => undefined,
      async unary() {
        if (world.caller === undefined) throw new CallFailure(localStatus("unavailable", "the network is down"));
        return { message: encode(RegistryService.method.getCaller.output, { userId: world.caller }) };
      },
    },
  };
  return world;
}

/** Opens a tab of Ann's at `url`. `sent` lists the calls that reach the engine, as texts if they are posts. */
function openTab(t, world, url = URL_A) {
  const admitted = { login: ANN, notes: new LoginNoteStore(url, ANN), status: "confirmed" };
  const watcher = new LoginWatcher({ ...world.connection, url }, admitted, undefined);
  t.after(() => watcher.stop());
  const sent = [];
  const call = async (operation, [, json]) =>
    void (operation === "judgeHeld" || sent.push(json ? JSON.parse(json)[0].text : operation));
  const client = new LoginClient({ call, log: world.connection.log, closed: new Promise(() => undefined) }, watcher);
  const send = (text, context, signal) => {
    const content = withContext([{ type: "text", text }], { at: 1, after: null, ...context });
    return client.call("send", ["agent:shop", JSON.stringify(content)], signal).catch(({ code, name }) => code ?? name);
  };
  return { watcher, sent, send };
}

/** Leaves `draft` in the focused field, and presses a key after a pause. */
function pressAfterPause(t, world, draft) {
  document.activeElement = { matches: () => true, value: draft };
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 2_000 });
  world.input("keydown");
}

test("a tab tells the engine to doubt its socket's login when another user is found, or at a sign-out", async (t) => {
  for (const end of [
    (world) => ((world.caller = "ben"), world.becomeVisible()),
    (_, watcher) => watcher.dispatch({ kind: "left" }),
  ]) {
    const world = browser();
    const { watcher, sent } = openTab(t, world);
    end(world, watcher);
    await until("the call", () => sent.length > 0);
    assert.deepEqual(sent, ["doubtLogin"]);
    watcher.stop();
  }
});

test("a draft is sent before the check that its key press has started is answered", (t) => {
  const world = browser();
  const { sent, send } = openTab(t, world);
  pressAfterPause(t, world, "I offer 500");
  void send("I offer 500");
  assert.deepEqual(sent, ["I offer 500"]);
});

for (const [what, text, context] of [
  ["a post that was not in the field", "No", {}],
  ["a card's reply that equals the draft", "Yes", { replyTo: `pit_${"A".repeat(43)}` }],
]) {
  test(`${what} waits for that check, and is refused if it names another user`, async (t) => {
    const world = browser();
    const { sent, send } = openTab(t, world);
    world.caller = "ben";
    pressAfterPause(t, world, "Yes");
    assert.equal(await send(text, context), "unauthenticated");
    assert.deepEqual(sent, ["doubtLogin"]);
  });
}

test("a draft does not overtake a post that waits, and an aborted post is never sent", async (t) => {
  const world = browser();
  const { sent, send } = openTab(t, world);
  pressAfterPause(t, world, "third");
  const aborting = new AbortController();
  const sends = [send("first"), send("second", {}, aborting.signal), send("third")];
  aborting.abort(new RangeError());
  assert.deepEqual(await Promise.all(sends), [undefined, "RangeError", undefined]);
  assert.deepEqual(sent, ["first", "third"]);
});

/** Returns Ann's view in the simulation, with a page whose login the test controls. */
async function annsView(t) {
  const page = browser();
  const members = await twoMembers();
  const { internals, process } = members.ann;
  const login = (internals.login = openTab(t, page).watcher);
  const call = async (operation, args) => operation === "judgeHeld" && process.call(operation, args);
  new LoginClient({ call, log: process.log, closed: process.closed }, login);
  async function returnAs(caller) {
    page.caller = caller;
    page.becomeVisible();
    await members.pass();
  }
  await returnAs("ann");
  return { ...members, page, returnAs };
}

test("a post that is written while the login is in doubt is held until a check confirms it", async (t) => {
  const { ann, ben, pass, returnAs } = await annsView(t);
  await returnAs(undefined);
  await ann.send("I accept");
  await pass(600 * MINUTE);
  assert.deepEqual([ann.states(), ben.states()], [["I accept: held"], []]);
  await returnAs("ann");
  assert.deepEqual(ben.states(), ["I accept: certified"]);
});

test("another user's login refuses a held post, which only its user's retry sends", async (t) => {
  const { ann, ben, done, returnAs } = await annsView(t);
  await returnAs(undefined);
  await ann.send("I accept");
  assert.deepEqual(ann.states(), ["I accept: held"]);
  await returnAs("ben");
  await assert.rejects(ann.send("and more"), { code: "unauthenticated" });
  await returnAs("ann");
  await done(ann.view.load());
  assert.deepEqual(
    [ann.states(), ann.rows()[0].errorCode, ben.states()],
    [["I accept: refused"], "unauthenticated", []],
  );
  await done(ann.view.retryUnsent(ann.rows()[0]));
  assert.deepEqual(ben.states(), ["I accept: certified"]);
});

test("a post whose file is still being stored when the login ends is not sent at the user's return", async (t) => {
  const { ann, ben, done, returnAs } = await annsView(t);
  const storing = Promise.withResolvers();
  t.mock.method(ann.internals.files, "storeForOutbox", () => storing.promise);
  await returnAs(undefined);
  const sending = ann.view.send("during the doubt", { files: [pdf("a.pdf")] });
  await returnAs("ben");
  await returnAs("ann");
  storing.resolve({ type: "data", value: "a.pdf" });
  await assert.rejects(done(sending), { code: "unauthenticated" });
  assert.deepEqual(ben.states(), []);
});

test("a view's draft is not held for the check that its own key press has started, but any other post is", async (t) => {
  const { ann, page } = await annsView(t);
  pressAfterPause(t, page, "I offer 500");
  const stateOf = (text) => ann.internals.login.admitPost(text)().kind;
  assert.deepEqual([stateOf("I offer 500"), stateOf("No"), stateOf(undefined)], ["queued", "held", "held"]);
});

test("signing out of one deployment leaves another on the same origin alone", async (t) => {
  const world = browser();
  const at = (url) => ({ ...world.connection, url });
  for (const url of [URL_A, URL_B]) await admitLogin(at(url), {});
  const tabs = [URL_A, URL_B].map((url) => openTab(t, world, url));
  tabs[0].watcher.notes.write("logout-failed");
  await setImmediate();
  assert.deepEqual(await Promise.all(tabs.map(({ send }) => send("hello"))), ["unauthenticated", undefined]);
  const logOut = t.mock.fn();
  assert.equal((await admitLogin(at(URL_B), { logOut })).status, "confirmed");
  assert.equal(logOut.mock.callCount(), 0);
});

test("signing out leaves another deployment's push subscription and notifications alone", async (t) => {
  browser();
  const removed = [];
  const registration = (scope) => ({
    scope,
    pushManager: { getSubscription: async () => ({ unsubscribe: () => removed.push(`${scope} subscription`) }) },
    getNotifications: async () => [{ tag: NOTIFICATION_TAG, close: () => removed.push(`${scope} notification`) }],
  });
  navigator.serviceWorker = { getRegistrations: async () => ["/a/", "/b/"].map(registration) };
  t.after(() => delete navigator.serviceWorker);
  notePushScope(URL_A, "/a/");
  notePushScope(URL_B, "/b/");
  await closeNotifications(URL_A);
  await cancelPushSubscriptions(URL_A);
  assert.deepEqual(removed, ["/a/ notification", "/a/ subscription"]);
});

test("another user's sign-in at one deployment does not end the login at another", async () => {
  const world = browser();
  await admitLogin(world.connection, {});
  world.caller = "ben";
  await admitLogin({ ...world.connection, url: URL_B }, {});
  world.caller = undefined;
  assert.equal((await admitLogin(world.connection, { user: ANN.user })).status, "doubted");
});

test("a logout that failed on 0.9.0 is finished after the upgrade, and its note then gives way", async (t) => {
  const world = browser();
  world.items.set("conclave last user", ANN.principalId);
  world.items.set(`conclave signed out ${ANN.principalId}`, "logout-failed 1000");
  assert.equal(LoginNoteStore.ofLastUser(URL_A).read().state, "logout-failed");
  const logOut = t.mock.fn();
  await assert.rejects(admitLogin(world.connection, { logOut }), { code: "unauthenticated" });
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 1 });
  assert.equal((await admitLogin(world.connection, { logOut })).status, "confirmed");
  assert.deepEqual([logOut.mock.callCount(), new LoginNoteStore(URL_A, ANN).read().state], [1, "signed-in"]);
});

test("a later sign-out in a tab that still runs 0.9.0 counts", async (t) => {
  const world = browser();
  await admitLogin(world.connection, {});
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 1 });
  world.items.set(`conclave signed out ${ANN.principalId}`, `logout-failed ${Date.now()}`);
  await assert.rejects(admitLogin(world.connection, {}), { code: "unauthenticated" });
});

test("a user can sign in although the note that says so cannot be stored", async (t) => {
  const world = browser();
  world.items.set(`conclave signed out ${ANN.principalId}`, "signed-out 1000");
  t.mock.method(localStorage, "setItem", () => assert.fail("the storage is full"));
  const watcher = new LoginWatcher(world.connection, await admitLogin(world.connection, {}), undefined);
  t.after(() => watcher.stop());
  assert.equal(await watcher.guard(async () => "sent"), "sent");
});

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
        (admitted) => admitted.login.user,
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
    new LoginNoteStore(URL_A, ANN).write(state);
    const options = { url: URL_A, user: ANN.user };
    const open = t.mock.fn(() => new Promise(() => undefined));
    const session = new EndpointSession({ ...createEndpointOpener(options, () => options), open });
    t.after(() => session.stop());
    session.start();
    await until("the attempt to open", () => open.mock.callCount() === 1);
    assert.equal(session.isSignedOut, isSignedOut);
  });
}
