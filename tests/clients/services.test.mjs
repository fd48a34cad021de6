// Tests the configuration, health, Router and operator services, and the responses to disabled or unknown RPCs.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, before, describe, test } from "node:test";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { AS_OPERATOR, OPERATOR } from "../support/operator.mjs";
import { frame, request, parseTrailers } from "../support/raw_http.mjs";
import { contractServices } from "../support/wire.mjs";

describe("the configuration, health, Router and operator services", () => {
  let deployment;
  let client;

  before(async () => {
    const variables = { ...OPERATOR, CONCLAVE_IDENTIFIER: "a-deployment-under-test" };
    deployment = await Deployment.start({ shards: 16, variables });
    client = connect(deployment.url);
  });
  after(() => deployment?.stop());

  // API-210
  test("getConfiguration() returns the deployment identifier and all 20 limits", async () => {
    const configuration = await client.configuration.getConfiguration({});
    assert.equal(configuration.identifier, "a-deployment-under-test");
    assert.equal(configuration.auth.enabled, false);
    assert.equal(configuration.retention.groupMessageSeconds, 7_776_000n);
    const { $typeName: _, ...limits } = configuration.limits;
    assert.equal(Object.keys(limits).length, 20);
    for (const [name, value] of Object.entries(limits)) assert.ok(value > 0, name);
    assert.ok(configuration.handles.minNameLength > 0);
  });

  test("the health service reports SERVING for known services and NOT_FOUND for an unknown one", async () => {
    const SERVING = 1;
    assert.equal((await client.health.check({})).status, SERVING);
    assert.equal((await client.health.check({ service: "xmtp.backend.v1.PublishService" })).status, SERVING);
    assert.equal((await expectFailure(() => client.health.check({ service: "no.such.Service" }))).code, Code.NotFound);
    const { statuses } = await client.health.list({});
    assert.equal(statuses["xmtp.backend.v1.QueryService"].status, SERVING);
    const controller = new AbortController();
    for await (const { status } of client.health.watch({}, { signal: controller.signal })) {
      assert.equal(status, SERVING);
      break;
    }
    controller.abort();
  });

  test("getInstance(), getStatus() and the response header report the same Router instance id", async () => {
    const { routerInstanceId } = await client.router.getInstance({});
    assert.match(routerInstanceId, /^rti_[A-Za-z0-9_-]{22}$/);
    const status = await client.operator.getStatus({}, AS_OPERATOR);
    assert.equal(status.routerInstanceId, routerInstanceId);
    assert.equal(status.shardCount, 16);
    let named;
    const group = envelopes.groupId();
    await client.publish.publish(
      { envelopes: [envelopes.groupMessage(group, "hello")] },
      {
        onHeader: (headers) => {
          named = headers.get("conclave-router-instance");
        },
      },
    );
    assert.equal(named, routerInstanceId);
  });

  test("getStatus() requires the operator token even when authentication is disabled", async () => {
    for (const headers of [{}, { authorization: `Bearer ${"x".repeat(32)}` }]) {
      assert.equal((await expectFailure(() => client.operator.getStatus({}, { headers }))).code, Code.PermissionDenied);
    }
  });

  // API-203, API-291
  test("the closed allocation boundary covers a published envelope and does not decrease", async () => {
    const group = envelopes.groupId();
    const { envelopeMetas } = await client.publish.publish({ envelopes: [envelopes.groupMessage(group, "hello")] });
    const first = await client.operator.getStatus({}, AS_OPERATOR);
    assert.ok(first.closedAllocationBoundary >= envelopeMetas[0].cursor.sequenceId);
    await client.publish.publish({ envelopes: [envelopes.groupMessage(group, "again")] });
    const second = await client.operator.getStatus({}, AS_OPERATOR);
    assert.ok(second.closedAllocationBoundary >= first.closedAllocationBoundary);
  });

  test("a publish that expects a different Router instance fails and stores nothing", async () => {
    const group = envelopes.groupId();
    const headers = { "conclave-expected-router-instance": "rti_AAAAAAAAAAAAAAAAAAAAAA" };
    const error = await expectFailure(() =>
      client.publish.publish({ envelopes: [envelopes.groupMessage(group, "hello")] }, { headers }),
    );
    assert.equal(error.code, Code.FailedPrecondition);
    const page = await client.query.query({ queries: [{ topic: envelopes.groupTopic(group) }] });
    assert.equal(page.envelopes.length, 0);
  });

  // Push and attachments are off by default: requests are validated, and nothing is stored.
  test("push and attachment RPCs fail with the expected codes when those features are disabled", async () => {
    const { notification, attachment } = client;
    const recipient = { recipientId: randomBytes(32), recipientSecret: randomBytes(32) };
    const code = async (call) => (await expectFailure(call)).code;
    assert.equal(await code(() => notification.register(recipient)), Code.FailedPrecondition);
    assert.equal(await code(() => notification.unregister(recipient)), Code.NotFound);
    assert.equal(await code(() => notification.updateSubscriptions(recipient)), Code.NotFound);
    for (const short of [
      { ...recipient, recipientId: randomBytes(31) },
      { ...recipient, recipientSecret: randomBytes(33) },
    ]) {
      for (const method of ["register", "unregister", "updateSubscriptions"]) {
        assert.equal(await code(() => notification[method](short)), Code.InvalidArgument, method);
      }
    }
    assert.equal(
      await code(() => attachment.createUpload({ contentDigest: randomBytes(32), contentLength: 1n })),
      Code.Unimplemented,
    );
    assert.equal((await client.configuration.getConfiguration({})).attachments, undefined);
  });

  // API-210
  test("every RPC in the contract is routed, and an unknown path returns UNIMPLEMENTED", async () => {
    const rejection = async (path) => {
      const headers = { "content-type": "application/grpc-web+proto", "grpc-timeout": "1S" };
      return parseTrailers(await request(deployment.url, path, { headers, body: frame(Buffer.from([0xff])) }));
    };
    const paths = contractServices.flatMap(({ typeName, methods }) =>
      methods.map(({ name }) => `/${typeName}/${name}`),
    );
    assert.equal(paths.length, 12);
    for (const path of paths) assert.doesNotMatch(await rejection(path), /unknown RPC/, path);
    for (const path of [
      "/xmtp.backend.v1.QueryService/Get",
      "/xmtp.backend.v1.NoService/Query",
      "/no/such/path",
      "/",
    ]) {
      assert.match(await rejection(path), /^grpc-status:12\r\n/, path);
    }
  });
});
