// Tests recovery from panics and traps, using a build with requests that fail on purpose (edge/src/fault_injection.rs).

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { frame, grpcStatus, request } from "../support/raw_http.mjs";
import { encode } from "../support/wire.mjs";
import { until } from "../support/until.mjs";

const OK = 200;
const LOST = 503;
const DEADLINE_EXCEEDED = 4;
const UNAVAILABLE = 14;

describe("injected failures", () => {
  let deployment;
  let client;
  const fail = (path) => request(deployment.url, `/fail/${path}`, { method: "GET" });
  const count = async (what) => {
    const { status, body } = await fail(`shard/${what}`);
    assert.equal(status, OK, `the shard did not count its ${what}`);
    return Number(body.toString());
  };
  const rows = () => count("rows");
  const sockets = () => count("sockets");

  before(async () => {
    // A disconnect may be noticed only at the next write, so send keepalives often.
    const variables = { CONCLAVE_KEEPALIVE_INTERVAL_MS: "200" };
    deployment = await Deployment.start({ shards: 1, testBuild: true, variables });
    client = connect(deployment.url);
  });
  after(() => deployment?.stop());

  for (const how of ["panic", "trap", "overflow", "panic-in-transaction"]) {
    test(`a shard failure (${how}) fails the call and rolls back its writes, and the next call succeeds`, async () => {
      const before = await rows();
      assert.equal((await fail(`shard/${how}`)).status, LOST);
      assert.equal(await rows(), before);
      assert.equal((await fail("shard/write")).status, OK);
      assert.equal(await rows(), before + 1);
    });
  }

  test("a write that was synced before a panic is not rolled back", async () => {
    const before = await rows();
    assert.equal((await fail("shard/panic-after-sync")).status, LOST);
    assert.equal(await rows(), before + 1);
  });

  test("an error rolls back its transaction, and a constraint violation is reported distinctly", async () => {
    const before = await rows();
    assert.equal((await fail("shard/rollback")).status, OK);
    assert.equal(await rows(), before);
    assert.equal((await fail("shard/constraint")).body.toString(), "refused");
  });

  test("a pending call fails instead of hanging when another call panics in the same shard", async () => {
    await fail("shard/hold");
    const waiting = fail("shard/wait");
    // Requests on separate connections can arrive in any order, so wait for the pending call to arrive before
    // triggering the panic.
    await fail("shard/held");
    assert.equal((await fail("shard/panic")).status, LOST);
    assert.equal((await waiting).status, LOST);
  });

  // This test needs an idle shard, so it must run before any test that publishes. A shard keeps working after it has
  // responded to a publish.
  test("a panic in the Worker returns UNAVAILABLE and does not affect an idle shard", async () => {
    const before = await rows();
    const headers = { "content-type": "application/grpc-web+proto" };
    const answer = await request(deployment.url, "/fail/worker/panic", { headers, body: frame(Buffer.alloc(0)) });
    assert.equal(answer.status, OK);
    assert.equal(answer.headers["access-control-allow-origin"], "*");
    assert.equal(grpcStatus(answer), UNAVAILABLE);
    assert.equal(await rows(), before);
  });

  // API-202, API-224, API-289
  test("envelopes, sequence ids and the Router instance id survive a shard panic", async () => {
    const group = envelopes.groupId();
    const publish = async (text) =>
      (await client.publish.publish({ envelopes: [envelopes.groupMessage(group, text)] })).envelopeMetas[0];
    const first = await publish("before");
    const { routerInstanceId } = await client.router.getInstance({});
    assert.equal((await fail("shard/panic")).status, LOST);
    const second = await publish("after");
    assert.ok(second.cursor.sequenceId > first.cursor.sequenceId);
    const page = await client.query.query({ queries: [{ topic: envelopes.groupTopic(group) }] });
    assert.deepEqual(
      page.envelopes.map(({ meta }) => meta),
      [first, second],
    );
    assert.equal((await client.router.getInstance({})).routerInstanceId, routerInstanceId);
  });

  test("a stream fails with UNAVAILABLE when its shard panics", async () => {
    const topics = [{ topic: envelopes.groupTopic(envelopes.groupId()) }];
    const stream = client.subscription.subscribeStatic({ topics })[Symbol.asyncIterator]();
    assert.equal((await stream.next()).value.response.case, "started");
    const end = expectFailure(() => stream.next());
    await fail("shard/panic");
    assert.equal((await end).code, Code.Unavailable);
  });

  test("the Worker closes its socket to the shard when a subscriber disconnects", async () => {
    const open = await sockets();
    const leaving = new AbortController();
    const topics = [{ topic: envelopes.groupTopic(envelopes.groupId()) }];
    const options = { signal: leaving.signal };
    const stream = client.subscription.subscribeStatic({ topics }, options)[Symbol.asyncIterator]();
    await stream.next();
    assert.equal(await sockets(), open + 1);
    leaving.abort();
    await assert.rejects(stream.next());
    await until("the message stream to be closed", async () => (await sockets()) === open);
  });

  // This test must run last, because the shard is still processing the timed-out publish when the test ends.
  test("a call that exceeds its grpc-timeout fails with DEADLINE_EXCEEDED", async () => {
    const body = frame(
      Buffer.from(
        encode("xmtp.backend.v1.PublishRequest", { envelopes: [envelopes.groupMessage(envelopes.groupId(), "late")] }),
      ),
    );
    const headers = { "content-type": "application/grpc-web", "grpc-timeout": "100m" };
    await fail("shard/hold");
    const late = await request(deployment.url, "/xmtp.backend.v1.PublishService/Publish", { headers, body });
    assert.equal(grpcStatus(late), DEADLINE_EXCEEDED);
    await fail("shard/release");
  });
});
