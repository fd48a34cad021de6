// Tests `EndpointSession`, which opens and closes the React provider's endpoint. These tests do not load React.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTask } from "node:timers/promises";
import { Endpoint, ConclaveError } from "../../target/client-package/dist/node.js";
import { createEndpointOpener } from "../../target/client-package/dist/react/endpoint_opener.js";
import { EndpointSession } from "../../target/client-package/dist/react/endpoint_session.js";
import { Broadcast } from "../../target/client-package/dist/rules/util/broadcast.js";
import { DELAYED_LINK, Deployment } from "../support/deployment.mjs";
import { Relay } from "../support/relay.mjs";
import { until } from "../support/until.mjs";
import { loginToken, WITH_USERS } from "../support/users.mjs";

/**
 * Creates an `EndpointSession` with a fake opener and a fake clock. `openings` records the `resolve`, `reject` and
 * `onReadable` callbacks of each `open` call, and `steps` logs each endpoint that is closed and each store that is
 * deleted.
 */
function scene(context) {
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const openings = [];
  const steps = [];
  const session = new EndpointSession({
    open: (_signal, onReadable) => new Promise((resolve, reject) => openings.push({ resolve, reject, onReadable })),
    deleteStore: async ({ name }) => steps.push(`reset ${name}`),
  });
  const endpoint = (name, connection = { state: "online" }) => ({
    name,
    state: { connection },
    events: ({ signal }) => new Broadcast().subscribe([connection], signal),
    close: async () => steps.includes(`close ${name}`) || steps.push(`close ${name}`),
  });
  const pass = async (ms) => {
    await nextTask();
    context.mock.timers.tick(ms);
    await nextTask();
  };
  return { session, openings, steps, endpoint, pass };
}

test("an endpoint that finishes opening after stop() is closed", async (context) => {
  const { session, openings, steps, endpoint, pass } = scene(context);
  session.start();
  await pass(1);
  session.stop();
  openings[0].resolve(endpoint("late"));
  await pass(1);
  assert.deepEqual([session.get().status, steps], ["opening", ["close late"]]);
});

test("an endpoint is exposed as `early` while its store is verified, and dropped if that fails", async (context) => {
  const { session, openings, endpoint, pass } = scene(context);
  session.start();
  await pass(1);
  const early = endpoint("early");
  openings[0].onReadable(early);
  assert.deepEqual(session.get(), { status: "opening", early });
  const error = new ConclaveError("corrupt", "a row has changed");
  openings[0].reject(error);
  await pass(1);
  assert.deepEqual(session.get(), { status: "failed", error });
});

test("opening is retried automatically only after a retryable error", async (context) => {
  const { session, openings, endpoint, pass } = scene(context);
  session.start();
  await pass(1);
  openings[0].reject(new ConclaveError("network-unavailable", "no network", { retryable: true }));
  await pass(1_000);
  openings[1].reject(new ConclaveError("unauthenticated", "no login"));
  await pass(60_000);
  assert.deepEqual([openings.length, session.get().status, session.get().error.code], [2, "failed", "unauthenticated"]);
  session.retry();
  await pass(1);
  openings[2].resolve(endpoint("third"));
  await pass(1);
  assert.equal(session.get().status, "online");
});

test("an expired token hides the session's endpoint until a new token resumes it", async (context) => {
  const deployment = await Deployment.start({ ...DELAYED_LINK, shards: 1, variables: WITH_USERS });
  const link = await Relay.start(deployment.url);
  const valid = await loginToken("dana");
  const expired = await loginToken("dana", { exp: 1 });
  let token = valid;
  let expiredUses = 0;
  const credential = () => ((expiredUses += token === expired), token);
  const props = { url: link.url, store: ":memory:", credential };
  const session = new EndpointSession(createEndpointOpener(props, () => props));
  context.after(() => (session.stop(), link.stop(), deployment.stop()));
  const seen = [];
  session.subscribe(() => seen.push(session.get().status));
  const becomes = (status) => until(`the status ${status}`, () => seen.at(-1) === status);
  session.start();
  await becomes("online");
  const { endpoint } = session.get();

  token = expired;
  link.closeConnections();
  await until("the expired token to be tried again", () => expiredUses > 2);
  await becomes("failed");
  assert.deepEqual([session.isSignedOut, session.get().endpoint, session.lastAddress], [true, undefined, undefined]);
  token = valid;
  await becomes("online");
  assert.equal(session.get().endpoint, endpoint);
  assert.equal(session.isSignedOut, false);
});

test("a retired device keeps its endpoint, which is closed before its store is deleted", async (context) => {
  const { session, openings, steps, endpoint, pass } = scene(context);
  session.start();
  await pass(1);
  openings[0].resolve(endpoint("old", { state: "offline", reason: "retired" }));
  await pass(1);
  const { status, error, endpoint: old } = session.get();
  assert.deepEqual([status, error.code, old.name], ["retired", "device-retired", "old"]);
  await session.deleteStoreAndReopen();
  await pass(1);
  assert.deepEqual([steps, openings.length], [["close old", "reset old"], 2]);
});

test("deleteStoreAndReopen() after stop() deletes the store but does not reopen", async (context) => {
  const { session, openings, steps, endpoint, pass } = scene(context);
  session.start();
  await pass(1);
  openings[0].resolve(endpoint("dana"));
  await pass(1);
  session.stop();
  await session.deleteStoreAndReopen();
  await pass(1);
  assert.deepEqual([steps, openings.length], [["close dana", "reset dana"], 1]);
});

test("concurrent deleteStoreAndReopen() calls after an endpoint fails delete its store once", async (context) => {
  const { session, openings, steps, endpoint, pass } = scene(context);
  session.start();
  await pass(1);
  openings[0].resolve({
    ...endpoint("dana"),
    events: () => [],
    closed: new ConclaveError("wrong-store", "another user"),
  });
  await pass(1);
  assert.equal(session.get().status, "failed");
  await Promise.all([session.deleteStoreAndReopen(), session.deleteStoreAndReopen()]);
  await pass(1);
  assert.deepEqual([steps, openings.length], [["close dana", "reset dana"], 2]);
});

test("deleteStore() deletes the store that was opened, even if the props have since changed", async (context) => {
  context.mock.method(Endpoint, "open", () => Promise.reject(new ConclaveError("agent-lost", "no key")));
  const reset = context.mock.method(Endpoint, "deleteStore", async () => undefined);
  let props = { url: "/conclave", name: "alice", children: [] };
  const opener = createEndpointOpener(props, () => props);
  await assert.rejects(opener.open(new AbortController().signal), { code: "agent-lost" });
  props = { ...props, name: "bob" };
  await opener.deleteStore(undefined);
  assert.deepEqual(reset.mock.calls[0].arguments, [{ url: "/conclave", name: "alice" }]);
});
