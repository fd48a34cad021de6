// Tests in workerd that open streams end after a logout or a suspension, and what an endpoint does next. The test
// advances the Worker's clock. tests/sim/tests/behaviour/stream_revocation.rs tests the rules and their timing.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Code, connect } from "../support/clients.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { TRANSPORTS } from "../support/subscriber.mjs";
import { until } from "../support/until.mjs";
import { loginToken, WITH_USERS } from "../support/users.mjs";

const app = new AgentObjects();
before(async () => {
  await app.listen();
  const withoutPings = { CONCLAVE_KEEPALIVE_INTERVAL_MS: "3600000", CONCLAVE_MAX_PONG_WAIT_MS: "7200000" };
  const variables = { ...WITH_USERS, ...withoutPings, CONCLAVE_IDENTIFIER: "sessions" };
  await app.start(variables, "tests/support/agent_objects/with_sessions.js");
});
after(() => app.stop());

const run = (command, ...args) => app.call("test", command, ...args);
const skipMinute = () => run("advance", 60_000);

/** Starts a session for `user`, and returns its id. */
async function logIn(user) {
  const id = crypto.randomUUID();
  await run("logIn", id, user);
  return id;
}

/** Opens one stream of each kind with `token`, and returns a function that lists their statuses so far. */
async function openStreams(t, token) {
  const headers = { authorization: `Bearer ${token}` };
  const protocols = ["grpc-web", `conclave.bearer.${Buffer.from(token).toString("base64url")}`];
  const topics = [{ topic: envelopes.groupTopic(envelopes.groupId()) }];
  const streams = [];
  for (const transport of Object.values(TRANSPORTS)) {
    const stream = await transport.open(app.directUrl, { headers, protocols });
    t.after(() => stream.leave());
    stream.update(1, topics);
    assert.deepEqual([(await stream.next()).case, (await stream.next()).case], ["started", "applied"]);
    streams.push(stream);
  }
  const frames = connect(app.directUrl).subscription.subscribeStatic({ topics }, { headers, signal: t.signal });
  const iterator = frames[Symbol.asyncIterator]();
  await iterator.next();
  let staticStatus;
  iterator.next().catch(({ code }) => (staticStatus = code));
  return () => [...streams.map(({ ended }) => ended?.status), staticStatus];
}

const allEnded = (statuses) => until("the streams to end", () => !statuses().includes(undefined) && statuses());

test("a logout ends the session's streams, but a failing `authenticate` and a JWT's streams continue", async (t) => {
  const tokens = [await logIn("ann"), await logIn("ann"), await logIn("ben"), await loginToken("cat")];
  const [loggedOut, , failing, jwt] = tokens;
  const streams = [];
  for (const token of tokens) streams.push(await openStreams(t, token));
  await run("logOut", loggedOut);
  await run("breakSession", failing);
  await skipMinute();
  assert.deepEqual(await allEnded(streams[0]), Array(3).fill(Code.Unavailable));
  for (const token of tokens.slice(1, 3))
    await until("a second check of each stream", async () => (await run("checks", token)) === 6);
  // AUTH-004
  assert.equal(await run("checks", jwt), 3);
  for (const statuses of streams.slice(1)) assert.deepEqual(statuses(), Array(3).fill(undefined));
});

test("suspending a user ends their streams in an isolate that has no other callers", async (t) => {
  const statuses = await openStreams(t, await logIn("dan"));
  await run("suspendElsewhere", "dan");
  await skipMinute();
  assert.deepEqual(await allEnded(statuses), Array(3).fill(Code.PermissionDenied));
});

test("an endpoint stays online when its session is rotated, and goes offline when it ends", async () => {
  let session = await logIn("eve");
  await using eve = await Endpoint.open({ url: app.url, credential: () => session, store: ":memory:" });
  await using fay = await Endpoint.open({ url: app.url, credential: await logIn("fay"), store: ":memory:" });
  await eve.accept(fay.address);
  await fay.send(eve.address, "before the rotation");

  const states = [];
  const recording = (async () => {
    for await (const { kind, state } of eve.events()) if (kind === "connection") states.push(state);
  })();
  const first = session;
  session = await logIn("eve");
  await run("logOut", first);
  await skipMinute();
  await until("the endpoint to reconnect", async () => (await run("checks", session)) > 0);
  // A post is certified only once its recipient has received and signed it.
  await fay.send(eve.address, "after the rotation");
  assert.deepEqual(
    states.filter((state) => state !== "online"),
    [],
  );

  await run("logOut", session);
  await skipMinute();
  await until("the endpoint to go offline", () => eve.state.connection.state === "offline");
  assert.match(eve.state.connection.detail, /unauthenticated/);
  await eve.close();
  await recording;
});
