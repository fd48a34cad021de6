// Tests every row of the contract's status table (section 7): triggers the condition and checks the code that
// connect-es gets.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, before, describe, test } from "node:test";
import { createClient } from "@connectrpc/connect";
import { compressionGzip, createGrpcWebTransport } from "@connectrpc/connect-node";
import { Code, connect, expectFailure, publishError } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { changeOnDisk } from "../support/disk.mjs";
import * as envelopes from "../support/envelopes.mjs";
import {
  account,
  add,
  create,
  HANDLE,
  identityUpdate,
  inboxId,
  installation,
  keyPackageTopic,
  wallet,
} from "../support/identities.mjs";
import { request } from "../support/raw_http.mjs";
import { PublishService } from "../support/wire.mjs";

const REASON_MALFORMED_PAYLOAD = 1;
const TRANSPORT_CEILING_BYTES = 26_214_400;
/** A chain with an unreachable node. */
const DEAD_CHAIN = { CONCLAVE_CHAIN_5_RPC_URL: "http://127.0.0.1:1" };

const message = (text = "hello") => envelopes.groupMessage(envelopes.groupId(), text);

describe("the status codes of unary calls", () => {
  let deployment;
  let client;

  before(async () => {
    const ceiling = {
      CONCLAVE_MAX_REQUEST_BYTES: TRANSPORT_CEILING_BYTES,
      CONCLAVE_MAX_RESPONSE_BYTES: TRANSPORT_CEILING_BYTES,
    };
    deployment = await Deployment.start({
      variables: { ...DEAD_CHAIN, ...ceiling, CONCLAVE_RATE_TRANSFER: "unlimited" },
    });
    client = connect(deployment.url);
  });
  after(() => deployment?.stop());

  const publish = (...list) => client.publish.publish({ envelopes: list });
  const code = async (call) => (await expectFailure(call)).code;

  // API-223, API-281
  test("publishing an invalid envelope fails with INVALID_ARGUMENT and a PublishError detail", async () => {
    const error = await expectFailure(() => publish(message(), {}));
    assert.equal(error.code, Code.InvalidArgument);
    const { index, reason } = publishError(error);
    assert.deepEqual({ index, reason }, { index: 1, reason: REASON_MALFORMED_PAYLOAD });
  });

  // Requests that exceed a limit are tested in bounds_table.test.mjs.
  const malformed = {
    "a topic of an unknown kind": () => client.query.query({ queries: [{ topic: { topic: new Uint8Array([9]) } }] }),
    "a Query on a key package topic": () =>
      client.query.query({ queries: [{ topic: keyPackageTopic(randomBytes(32)) }] }),
    "a SubscribeStatic call with no topics": async () => {
      for await (const _ of client.subscription.subscribeStatic({ topics: [] })) break;
    },
    "an invalid handle": () => client.identity.getInboxIds({ requests: [{ identifier: "-", identifierKind: HANDLE }] }),
    "an invalid account id": () =>
      client.identity.verifySmartContractWalletSignatures({
        signatures: [{ accountId: "nobody", hash: randomBytes(32) }],
      }),
  };
  for (const [what, call] of Object.entries(malformed)) {
    // API-281
    test(`a malformed request fails with INVALID_ARGUMENT: ${what}`, async () => {
      assert.equal(await code(call), Code.InvalidArgument);
    });
  }

  // API-281, API-282
  test("a request over max_request_bytes or the transport limit fails with OUT_OF_RANGE", async () => {
    const { limits } = await client.configuration.getConfiguration({});
    assert.equal(Number(limits.maxRequestBytes), TRANSPORT_CEILING_BYTES);
    const data = new Uint8Array(TRANSPORT_CEILING_BYTES);
    const tooLong = { payload: { case: "groupMessage", value: { data } } };
    assert.equal(await code(() => publish(tooLong)), Code.OutOfRange);
    const small = await Deployment.start({
      shards: 1,
      variables: { CONCLAVE_MAX_ENVELOPE_BYTES: "500", CONCLAVE_MAX_REQUEST_BYTES: "600" },
    });
    try {
      const envelope = message("x".repeat(700));
      assert.equal(await code(() => connect(small.url).publish.publish({ envelopes: [envelope] })), Code.OutOfRange);
    } finally {
      await small.stop();
    }
  });

  // API-281, API-282, API-283
  test("a query whose response exceeds max_response_bytes fails with OUT_OF_RANGE", async () => {
    const group = envelopes.groupId();
    for (let half = 0; half < 2; half += 1) {
      await publish(
        ...Array.from({ length: 13 }, (_, index) =>
          envelopes.groupMessage(group, `${half}${index}`.padEnd(1_040_000, "x")),
        ),
      );
    }
    const queries = [{ topic: envelopes.groupTopic(group) }];
    assert.equal(await code(() => client.query.query({ queries })), Code.OutOfRange);
    const { envelopes: some, continuation } = await client.query.query({ queries, limit: 25 });
    assert.equal(some.length, 25);
    assert.equal(continuation.hasMore, true, "asking for less carries all but what is more than the ceiling");
  });

  // API-281
  test("a compressed request fails with UNIMPLEMENTED", async () => {
    const transport = createGrpcWebTransport({
      baseUrl: deployment.url,
      httpVersion: "1.1",
      sendCompression: compressionGzip,
      compressMinBytes: 0,
    });
    const compressing = createClient(PublishService, transport);
    assert.equal(await code(() => compressing.publish({ envelopes: [message()] })), Code.Unimplemented);
  });

  // API-232, API-281
  test("an identity update that loses a race with a concurrent update fails with ABORTED", async () => {
    const owner = account();
    const inbox = inboxId(owner);
    await publish(await identityUpdate(inbox, [create(owner)]));
    const updates = await Promise.all(
      Array.from({ length: 6 }, () => identityUpdate(inbox, [add(installation(), owner)])),
    );
    const outcomes = await Promise.allSettled(updates.map((update) => publish(update)));
    const rejected = outcomes.filter(({ status }) => status === "rejected");
    assert.ok(rejected.length > 0);
    for (const { reason } of rejected) assert.equal(reason.code, Code.Aborted);
  });

  // API-231, API-281
  test("verifying a wallet signature fails with UNAVAILABLE when the chain node is unreachable", async () => {
    const owner = wallet(5);
    const update = await identityUpdate(inboxId(owner), [create(owner)]);
    assert.equal(await code(() => publish(update)), Code.Unavailable);
    const accountId = `eip155:5:${owner.text}`;
    const signatures = [{ accountId, hash: randomBytes(32), signature: randomBytes(65) }];
    assert.equal(
      await code(() => client.identity.verifySmartContractWalletSignatures({ signatures })),
      Code.Unavailable,
    );
  });
});

describe("the status codes for internal backend failures", () => {
  // API-224, API-281
  test("a publish fails with UNAVAILABLE when its shard panics, and succeeds on retry", async () => {
    const deployment = await Deployment.start({ shards: 1, testBuild: true });
    try {
      const client = connect(deployment.url);
      const fail = (how) => request(deployment.url, `/fail/shard/${how}`, { method: "GET" });
      await fail("hold");
      const envelope = message();
      const lost = expectFailure(() => client.publish.publish({ envelopes: [envelope] }));
      // Wait until the publish is being held at the shard, so that it arrives before the panic.
      await fail("held");
      await fail("panic");
      assert.equal((await lost).code, Code.Unavailable);
      const { envelopeMetas } = await client.publish.publish({ envelopes: [envelope] });
      assert.equal(envelopeMetas.length, 1, "the same bytes settle it");
    } finally {
      await deployment.stop();
    }
  });

  // API-224, API-281
  test("a stalled publish fails with DEADLINE_EXCEEDED, and a retry stores no duplicate", async () => {
    const variables = { CONCLAVE_MAX_CALL_DURATION_MS: "300" };
    const deployment = await Deployment.start({ shards: 1, testBuild: true, variables });
    try {
      const client = connect(deployment.url);
      const fail = (how) => request(deployment.url, `/fail/shard/${how}`, { method: "GET" });
      await fail("hold");
      const envelope = message();
      assert.equal(
        (await expectFailure(() => client.publish.publish({ envelopes: [envelope] }))).code,
        Code.DeadlineExceeded,
      );
      await fail("release");
      const { envelopeMetas } = await client.publish.publish({ envelopes: [envelope] });
      const { envelopes: stored } = await client.query.query({ queries: [{ topic: envelopeMetas[0].topic }] });
      assert.equal(stored.length, 1, "stored once, by whichever of the two");
    } finally {
      await deployment.stop();
    }
  });

  // API-281
  test("reading a corrupted envelope fails with INTERNAL", async () => {
    const state = temporaryFolder();
    let deployment;
    const start = async () => {
      deployment = await Deployment.start({ shards: 1, state: state.path });
      return connect(deployment.url);
    };
    try {
      const { envelopeMetas } = await (await start()).publish.publish({ envelopes: [message()] });
      await deployment.stop();
      changeOnDisk(state.path, "UPDATE envelope SET hash = x'00'");
      const client = await start();
      const [{ topic }] = envelopeMetas;
      for (const read of [
        () => client.query.query({ queries: [{ topic }] }),
        () => client.query.queryNewest({ topics: [topic], includeFullEnvelope: false }),
      ]) {
        assert.equal((await expectFailure(read)).code, Code.Internal);
      }
    } finally {
      await deployment?.stop();
      state.remove();
    }
  });
});
