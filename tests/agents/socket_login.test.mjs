// Tests in workerd that an endpoint with a login publishes over its WebSocket, and when it returns to HTTP. A relay
// adds the cookie, as a browser would. There is no added latency, because the tests order their steps explicitly.
// `socket_login.test.mjs` in the client's transport folder tests the rule.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { groupId, groupMessage } from "../support/envelopes.mjs";
import { frame, headFrame } from "../support/raw_http.mjs";
import { Relay } from "../support/relay.mjs";
import { until } from "../support/until.mjs";
import { WITH_USERS } from "../support/users.mjs";
import { encode } from "../support/wire.mjs";

const app = new AgentObjects();
before(async () => {
  await app.listen();
  const withoutPings = { CONCLAVE_KEEPALIVE_INTERVAL_MS: "3600000", CONCLAVE_MAX_PONG_WAIT_MS: "7200000" };
  const variables = {
    ...WITH_USERS,
    ...withoutPings,
    CONCLAVE_IDENTIFIER: "sessions",
    CONCLAVE_LIMITS_ENABLED: "false",
  };
  await app.start(variables, "tests/support/agent_objects/with_sessions.js");
});
after(() => app.stop());

const run = (command, ...args) => app.call("test", command, ...args);

/** Starts a session for `user`, and returns its id. */
async function logIn(user) {
  const id = crypto.randomUUID();
  await run("logIn", id, user);
  return id;
}

/** Opens a device of `user` behind a relay, and exchanges posts with a peer until one uses only the WebSocket. */
async function openBrowser(t, user) {
  const relay = await Relay.start(app.directUrl);
  const device = { cookie: await logIn(user) };
  relay.editRequest = (text) => text.replace(/ HTTP\/1\.1\r\n/, `$&cookie: ${device.cookie}\r\n`);
  device.endpoint = await Endpoint.open({ url: relay.url, store: ":memory:" });
  const peer = await Endpoint.open({ url: app.url, credential: await logIn(`${user}'s peer`), store: ":memory:" });
  t.after(() => Promise.all([device.endpoint.close(), peer.close()]).finally(() => relay.stop()));
  await peer.accept(device.endpoint.address);

  /** Sends a post, and returns its outcome and the kinds of publish that it took, in order of first use. */
  async function post(text) {
    const start = relay.calls.length;
    const outcome = await device.endpoint.send(peer.address, text).then(
      () => "certified",
      ({ code }) => code,
    );
    return [outcome, ...new Set(relay.calls.slice(start).filter((call) => call.endsWith("Publish")))];
  }
  await until("a post on the socket alone", async () => String(await post("hello")) === "certified,socket Publish");
  await relay.idle();
  return Object.assign(device, { post, relay, peer });
}

test("publishes use the socket with a login, and use HTTP within a minute of another user signing in", async (t) => {
  const browser = await openBrowser(t, "ann");
  let skippedMs = 0;
  for (const clock of [Date, performance]) {
    const now = clock.now.bind(clock);
    t.mock.method(clock, "now", () => now() + skippedMs);
  }
  const skipMinute = () => {
    skippedMs += 60_000;
    return run("advance", 60_000);
  };
  const start = browser.relay.calls.length;
  await skipMinute();
  assert.equal((await browser.post("a minute later"))[0], "certified");
  const firstCall = browser.relay.calls.slice(start).find((call) => /^POST |^socket Publish/.test(call));
  assert.match(firstCall, /^POST /);

  browser.cookie = await logIn("ben");
  await skipMinute();
  const [outcome, ...publishes] = await browser.post("in Ann's name");
  assert.notEqual(outcome, "certified");
  assert.equal(publishes.includes("socket Publish"), false);
  assert.equal((await browser.endpoint.closed).code, "unauthenticated");
});

test("a post is certified over HTTP if the socket's cookie has been replaced by a new one", async (t) => {
  const browser = await openBrowser(t, "cat");
  const first = browser.cookie;
  browser.cookie = await logIn("cat");
  await run("logOut", first);
  const [outcome, ...publishes] = await browser.post("still here");
  assert.deepEqual([outcome, publishes.at(-1)], ["certified", "POST Publish"]);
  assert.equal(browser.endpoint.state.connection.state, "online");
});

test("an endpoint does not reconnect for each retry if `authenticate` rejects only its publishes", async (t) => {
  const { endpoint, cookie, relay, peer } = await openBrowser(t, "gus");
  await run("mute", cookie);
  const start = relay.calls.length;
  const count = (call) => relay.calls.slice(start).filter((other) => other === call).length;
  await endpoint.send(peer.address, "muted", { until: "stored" });
  await until("several retries", () => count("POST Publish") >= 5);
  assert.equal(count("GET Subscribe"), 1, relay.calls.slice(start).join());
});

/** Opens a WebSocket whose handshake has `cookie` and whose first frame has `fields`, and waits for its greeting. */
async function openSocket(t, cookie, fields) {
  const url = `${app.directUrl.replace("http", "ws")}/xmtp.backend.v1.SubscriptionService/Subscribe`;
  const socket = new WebSocket(url, { protocols: ["conclave.calls"], headers: { cookie } });
  t.after(() => socket.close());
  socket.binaryType = "arraybuffer";
  const heads = [];
  let closeCode;
  socket.onmessage = ({ data }) => new Uint8Array(data)[0] === 0x40 && heads.push(Buffer.from(data).toString("latin1"));
  socket.onclose = ({ code }) => (closeCode = code);
  await once(socket, "open");
  socket.send(headFrame(fields));
  const greeting = await until("the greeting", () => heads.shift());

  /** Publishes an envelope, and returns the response, or the close code if the server closes the socket instead. */
  async function publish() {
    const request = encode("xmtp.backend.v1.PublishRequest", { envelopes: [groupMessage(groupId(), "hi")] });
    const head = headFrame({ id: 1, path: "/xmtp.backend.v1.PublishService/Publish" });
    socket.send(Buffer.concat([head, frame(Buffer.from(request))]));
    return until("the response", () => heads.shift() ?? closeCode, undefined, 1);
  }
  return { greeting, publish, closeCode: () => closeCode };
}

test("a client that does not promise to confirm the login cannot make calls with the handshake's cookie", async (t) => {
  const socket = await openSocket(t, await logIn("dan"), {});
  assert.match(socket.greeting, /calls:stop\r/);
  assert.equal(await socket.publish(), 4_000 + Code.Internal);
});

test("`authenticate` sees the URL and method of a call on the socket, and so can reject publishes", async (t) => {
  const session = await logIn("fay");
  const socket = await openSocket(t, session, { calls: "confirm-login" });
  assert.match(await socket.publish(), /grpc-status:0\r/);
  await run("mute", session);
  assert.match(await socket.publish(), /grpc-status:16\r/);
});

test("a failing `authenticate` ends a stream whose calls may have used up the request's quota", async (t) => {
  const session = await logIn("eve");
  const socket = await openSocket(t, session, { calls: "confirm-login" });
  for (let calls = 0; calls < 250; calls += 5) {
    for (const response of await Promise.all(Array.from({ length: 5 }, socket.publish)))
      assert.match(response, /grpc-status:0\r/);
  }
  await run("breakSession", session);
  await run("advance", 60_000);
  assert.equal(await until("the stream to end", socket.closeCode), 4_000 + Code.Unavailable);
});

test("a cookie fetches its user's sealing key, but not from a page of another origin", async () => {
  const { registry } = connect(app.directUrl);
  const fetchKey = async (user, headers) =>
    (await registry.getSealingKey({}, { headers: { cookie: await logIn(user), ...headers } })).key;
  const key = await fetchKey("gil");
  assert.deepEqual(await fetchKey("gil", { origin: app.directUrl }), key);
  assert.notDeepEqual(await fetchKey("hal"), key);
  const foreign = await expectFailure(() => fetchKey("gil", { origin: "https://other.example" }));
  assert.equal(foreign.code, Code.PermissionDenied);
});
