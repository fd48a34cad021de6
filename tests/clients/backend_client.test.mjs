// Tests the calls of the `Backend` client in Node, against a deployment: their limits, failures and retries.

import assert from "node:assert/strict";
import { after, afterEach, before, describe, test } from "node:test";
import {
  Backend,
  ConclaveError,
  PublishError,
  expectFailure,
  toClientEnvelope,
  post,
  textOf,
  topics,
} from "../support/backend_client.mjs";
import { Deployment } from "../support/deployment.mjs";
import { messageResponse, FetchInterceptor, decodeResponse, errorResponse } from "../support/fetch_interceptor.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { account, create, identityUpdate, inboxId, installation, keyPackage } from "../support/identities.mjs";

const CODE = {
  unavailable: 14,
  deadline: 4,
  exhausted: 8,
  aborted: 10,
  invalid: 3,
  range: 11,
  unimplemented: 12,
  internal: 13,
};

describe("the Backend client", () => {
  let deployment;
  let backend;
  let door;
  before(async () => {
    deployment = await Deployment.start({
      shards: 4,
      variables: {
        CONCLAVE_MAX_QUERY_TOPICS: "3",
        CONCLAVE_MAX_QUERY_LIMIT: "5",
        CONCLAVE_DEFAULT_QUERY_LIMIT: "5",
        CONCLAVE_MAX_NEWEST_FULL_TOPICS: "2",
        CONCLAVE_MAX_NEWEST_METADATA_TOPICS: "3",
        CONCLAVE_MAX_LOOKUP_IDENTIFIERS: "2",
        CONCLAVE_MAX_SCW_SIGNATURES: "2",
        CONCLAVE_MAX_ENVELOPE_BYTES: "2000",
        CONCLAVE_MAX_REQUEST_BYTES: "6000",
        CONCLAVE_MAX_PUBLISH_TOPICS: "4",
      },
    });
    door = new FetchInterceptor();
    backend = await Backend.connect({ url: `${deployment.url}/` });
  });
  afterEach(() => door.reset());
  after(async () => {
    door?.close();
    backend?.close();
    await deployment?.stop();
  });

  const published = async (group, ...words) => {
    const metas = [];
    for (const word of words) metas.push(...(await backend.publish([post(group, word)])));
    return metas;
  };

  test("connect() fetches the configuration once, without sending the credential", async () => {
    door.reset();
    const another = await Backend.connect({ url: deployment.url, credential: "a-token" });
    assert.deepEqual(
      door.calls.map(({ method, headers }) => [method, headers.get("authorization")]),
      [["GetConfiguration", null]],
    );
    assert.equal(another.configuration.limits.maxQueryTopics, 3);
    assert.equal(another.configuration.retention.welcomeSeconds, 7_776_000);
    assert.equal(another.configuration.attachments, undefined);
    await backend.newest(topics.groupMessages(envelopes.groupId()));
    await another.newest(topics.groupMessages(envelopes.groupId()));
    assert.deepEqual(
      door.calls.slice(1).map(({ headers }) => headers.get("authorization")),
      [null, "Bearer a-token"],
    );
  });

  test("connect() rejects an invalid URL, an invalid timeout and a server that is not a deployment", async () => {
    for (const url of ["nowhere", "ftp://x", ""]) {
      assert.equal((await expectFailure(() => Backend.connect({ url }))).code, "invalid-argument");
    }
    for (const timeoutMs of [0, 1.5, Number.POSITIVE_INFINITY]) {
      assert.equal(
        (await expectFailure(() => Backend.connect({ url: deployment.url, timeoutMs }))).code,
        "invalid-argument",
      );
    }
    door.inPlace = () => new Response("<html>", { headers: { "content-type": "text/html" } });
    const error = await expectFailure(() => Backend.connect({ url: deployment.url }));
    assert.ok(error instanceof ConclaveError && error.code === "unknown", String(error));
    assert.match(error.message, /If this persists, check the address/);
  });

  test("every kind of envelope is published to the topic that the `topics` helpers compute", async () => {
    const group = envelopes.groupId();
    const key = envelopes.installationKey();
    const mine = account();
    const inbox = inboxId(mine);
    const device = installation();
    const sent = [
      post(group, "hello"),
      toClientEnvelope(envelopes.welcome(key, "welcome")),
      { kind: "welcome-pointer", installationKey: key, welcomePointer: new Uint8Array([1, 2]) },
      toClientEnvelope(envelopes.commitLogEntry(group, 7n)),
    ];
    const metas = await backend.publish(sent);
    const expected = [topics.groupMessages(group), topics.welcomes(key), topics.welcomes(key), topics.commitLog(group)];
    assert.deepEqual(
      metas.map(({ topic }) => topic),
      expected,
    );
    assert.deepEqual(
      sent.map((envelope) => topics.of(envelope)),
      expected,
    );
    assert.ok(
      metas.every(({ sequenceId, serverNs }) => typeof sequenceId === "bigint" && serverNs === metas[0].serverNs),
    );
    const [stored] = await Array.fromAsync(backend.query(topics.groupMessages(group)));
    assert.deepEqual([stored.envelope, stored.meta], [sent[0], metas[0]]);
    const welcomes = await Array.fromAsync(backend.query(topics.welcomes(key)));
    assert.deepEqual(
      welcomes.map(({ envelope }) => envelope.kind),
      ["welcome", "welcome-pointer"],
    );
    assert.deepEqual(welcomes[1].envelope.welcomePointer, new Uint8Array([1, 2]));

    const update = toClientEnvelope(await identityUpdate(inbox, [create(mine)]));
    const [meta] = await backend.publish([update]);
    assert.equal(meta.topic, topics.identityUpdates(inbox));
    const [history] = await Array.fromAsync(backend.query(topics.identityUpdates(inbox)));
    assert.deepEqual(history.envelope, update);
    const package_ = toClientEnvelope(keyPackage(device, inbox));
    assert.equal((await backend.publish([package_]))[0].topic, topics.of(package_));
    assert.deepEqual(await backend.getInboxIds([{ identifier: mine.text, kind: "ethereum" }]), [inbox]);
  });

  test("a rejected publish reports the reason and the envelope's index, and stores nothing", async () => {
    const group = envelopes.groupId();
    const bad = { kind: "group-message", data: new Uint8Array([9]) };
    const error = await expectFailure(() => backend.publish([post(group, "good"), bad]));
    assert.ok(error instanceof PublishError && error instanceof ConclaveError);
    assert.deepEqual(
      [error.code, error.reason, error.index, error.isRejected, error.retryable],
      ["invalid-argument", "malformed-payload", 1, true, false],
    );
    assert.deepEqual(await Array.fromAsync(backend.query(topics.groupMessages(group))), []);
  });

  test("publish() rejects a request over the limits locally instead of splitting it", async () => {
    const group = envelopes.groupId();
    const kilobytes = (bytes) => post(group, "x".repeat(bytes));
    const cases = [
      [[kilobytes(10), kilobytes(3000)], 1],
      [[kilobytes(1500), kilobytes(1600), kilobytes(1700), kilobytes(1800)], undefined],
      [Array.from({ length: 5 }, () => post(envelopes.groupId(), "topic")), undefined],
    ];
    for (const [list, index] of cases) {
      const error = await expectFailure(() => backend.publish(list));
      assert.deepEqual(
        [error.code, error.reason, error.index, error.isRejected],
        ["invalid-argument", "too-large", index, true],
      );
      assert.match(error.message, /never split/);
    }
    const untyped = await expectFailure(() => backend.publish([{ kind: "picture" }]));
    assert.deepEqual([untyped.code, untyped.reason, untyped.index], ["invalid-argument", "malformed-payload", 0]);
    assert.equal(door.calls.length, 0);
  });

  test("query() splits many topics into requests within the limits and yields each envelope once", async () => {
    const groups = Array.from({ length: 7 }, envelopes.groupId);
    for (const group of groups) await published(group, "a", "b", "c");
    door.reset();
    const found = await Array.fromAsync(backend.query(groups.map((group) => topics.groupMessages(group))));
    assert.equal(found.length, 21);
    for (const group of groups) {
      const own = found.filter(({ meta }) => meta.topic === topics.groupMessages(group));
      assert.deepEqual(own.map(textOf), ["a", "b", "c"]);
      assert.ok(own.every(({ meta }, at) => at === 0 || meta.sequenceId > own[at - 1].meta.sequenceId));
    }
    assert.equal(door.calls.length, 2 + 2 + 1, "three topics a request and five envelopes a page");

    const topic = topics.groupMessages(groups[0]);
    const [first] = await Array.fromAsync(backend.query(topic, { limit: 1 }));
    assert.deepEqual((await Array.fromAsync(backend.query({ topic, after: first.meta.sequenceId }))).map(textOf), [
      "b",
      "c",
    ]);
    assert.deepEqual(
      (await Array.fromAsync(backend.query([topic, { topic, after: first.meta.sequenceId }]))).length,
      3,
      "the lowest cursor",
    );
    for (const wrong of [0, -1, 1.5, Number.NaN]) {
      assert.throws(() => backend.query(topic, { limit: wrong }), ConclaveError);
      assert.throws(() => backend.query(topic, { pageSize: wrong }), ConclaveError);
    }
    const pages = await Array.fromAsync(backend.query(topic, { pageSize: 2 }).pages());
    assert.deepEqual(
      pages.map((page) => page.map(textOf)),
      [["a", "b"], ["c"]],
    );
  });

  test("query() retries with a smaller page when the response is too large", async () => {
    const group = envelopes.groupId();
    await published(group, "a", "b", "c");
    const asked = [];
    door.inPlace = ({ method, body }) => {
      if (method !== "Query") return undefined;
      asked.push(body.toString("hex"));
      return asked.length === 1 ? errorResponse(CODE.range, "the answer is too long") : undefined;
    };
    assert.deepEqual((await Array.fromAsync(backend.query(topics.groupMessages(group)))).map(textOf), ["a", "b", "c"]);
    assert.equal(new Set(asked).size, asked.length, "no request is sent twice");
  });

  // API-245
  test("newest() matches results by topic, even if they are reordered or a topic is empty", async () => {
    const groups = Array.from({ length: 5 }, envelopes.groupId);
    for (const [at, group] of groups.entries()) if (at !== 1) await published(group, `old ${at}`, `new ${at}`);
    const named = groups.map((group) => topics.groupMessages(group));
    const check = async (options) => {
      const newest = await backend.newest(named, options);
      assert.equal(newest.size, 4);
      assert.equal(newest.get(named[1]), undefined);
      for (const [at, topic] of named.entries()) if (at !== 1) assert.equal(newest.get(topic).meta.topic, topic);
      return newest;
    };
    await check();
    const name = "xmtp.backend.v1.QueryNewestResponse";
    door.inPlace = async ({ method }, pass) => {
      if (method !== "QueryNewest") return undefined;
      const { results } = await decodeResponse(await pass(), name);
      return messageResponse(name, { results: results.reverse() });
    };
    const shuffled = await check();
    assert.deepEqual(
      named.map((topic) => shuffled.get(topic) && textOf(shuffled.get(topic))),
      ["new 0", undefined, "new 2", "new 3", "new 4"],
    );
    door.reset();
    const bare = await check({ metadataOnly: true });
    assert.equal(bare.get(named[0]).envelope, undefined);
    assert.equal(door.calls.length, 2, "three topics a request");
  });

  test("inbox lookups and wallet signature checks are batched within the limits and keep their order", async () => {
    const unknown = (at) => ({ identifier: `0x${String(at).padStart(40, "0")}`, kind: "ethereum" });
    assert.deepEqual(await backend.getInboxIds([1, 2, 3, 4, 5].map(unknown)), Array(5).fill(undefined));
    assert.equal(door.calls.filter(({ method }) => method === "GetInboxIds").length, 3);
    door.reset();
    let block = 0n;
    door.inPlace = () => {
      const first = { isValid: true, blockNumber: ++block };
      const second = { isValid: false, blockNumber: ++block };
      const responses = door.calls.length < 3 ? [first, second] : [first];
      return messageResponse("xmtp.backend.v1.VerifySmartContractWalletSignaturesResponse", { responses });
    };
    const signature = {
      accountId: "eip155:1:0x0000000000000000000000000000000000000001",
      hash: new Uint8Array(32),
      signature: new Uint8Array(1),
    };
    const verdicts = await backend.verifySmartContractWalletSignatures([
      signature,
      signature,
      signature,
      signature,
      signature,
    ]);
    assert.deepEqual(
      verdicts.map(({ isValid }) => isValid),
      [true, false, true, false, true],
    );
    assert.deepEqual(
      verdicts.map(({ blockNumber }) => blockNumber),
      [1n, 2n, 3n, 4n, 5n],
    );
    assert.equal(door.calls.length, 3);
  });

  test("a malformed argument fails with an error that names it, before any request is sent", async () => {
    const identifier = { identifier: "0x0000000000000000000000000000000000000001", kind: "ethereum" };
    const signature = { accountId: "eip155:1:0x01", hash: new Uint8Array(32), signature: new Uint8Array(1) };
    const topic = topics.groupMessages(envelopes.groupId());
    const cases = [];
    for (const nothing of [undefined, null, 7, "text", {}]) {
      cases.push([() => backend.getInboxIds(nothing), /`identifiers` is not an array/]);
      cases.push([() => backend.verifySmartContractWalletSignatures(nothing), /`signatures` is not an array/]);
      cases.push(
        [() => backend.publish(nothing), /`envelopes` is not an array/],
        [() => backend.settle(nothing), /`envelopes` is not an array/],
      );
    }
    for (const bad of [
      undefined,
      null,
      7,
      {},
      { kind: "ethereum" },
      { identifier: 7, kind: "ethereum" },
      { ...identifier, kind: "name" },
    ]) {
      cases.push([() => backend.getInboxIds([identifier, bad]), /`identifiers\[1\]`/]);
    }
    for (const bad of [
      undefined,
      {},
      { ...signature, hash: "00" },
      { ...signature, signature: undefined },
      { ...signature, blockNumber: "x" },
    ]) {
      cases.push([() => backend.verifySmartContractWalletSignatures([signature, bad]), /`signatures\[1\]`/]);
    }
    for (const bad of [undefined, null, 7, {}, { kind: "picture" }, { kind: "group-message", data: "text" }]) {
      cases.push([() => backend.publish([post(envelopes.groupId(), "good"), bad]), /`envelopes\[1\]`/]);
    }
    for (const nothing of [undefined, null, 7, {}]) {
      cases.push(
        [async () => backend.query(nothing), /`topics` is neither/],
        [() => backend.newest(nothing), /`topics` is neither/],
      );
      cases.push([async () => backend.query([topic, nothing]), /is not a topic/]);
    }
    for (const nothing of [undefined, null]) {
      cases.push(
        [() => Backend.connect(nothing), /`url` must be a valid URL|must be an object; valid keys are: url/],
        [async () => topics.welcomes(nothing), /is not a topic/],
      );
    }
    for (const credential of [null, 7, {}])
      cases.push([() => Backend.connect({ url: deployment.url, credential }), /`credential` is neither/]);
    for (const [call, named] of cases) {
      const error = await expectFailure(call);
      assert.ok(
        error instanceof ConclaveError && error.code === "invalid-argument" && !error.retryable,
        `${named} ${error.stack}`,
      );
      assert.match(error.message, named);
    }
    assert.equal(door.calls.length, 0);
    const subscription = backend.subscribe();
    for (const use of [(input) => subscription.add(input), (input) => subscription.remove(input)]) {
      for (const bad of [undefined, null, 7, {}, [undefined]]) assert.throws(() => use(bad), ConclaveError);
    }
    await subscription.return();
  });

  // API-284
  test("a transient failure is retried with the same bytes, and a permanent one is not retried", async () => {
    const topic = topics.groupMessages(envelopes.groupId());
    const reads = {
      query: () => Array.fromAsync(backend.query(topic, { pageSize: 1 })),
      newest: () => backend.newest(topic),
      ids: () => backend.getInboxIds([{ identifier: "0x0000000000000000000000000000000000000001", kind: "ethereum" }]),
      publish: () => backend.publish([post(envelopes.groupId(), "retried")]),
    };
    for (const [name, call] of Object.entries(reads)) {
      for (const status of [CODE.invalid, CODE.range, CODE.unimplemented, CODE.internal, 5, 7, 9]) {
        door.reset();
        door.inPlace = () => errorResponse(status, "no");
        const error = await expectFailure(call);
        assert.ok(error instanceof ConclaveError && !error.retryable, `${name} ${status}`);
        assert.equal(door.calls.length, 1, `${name} ${status}`);
      }
      for (const status of [CODE.unavailable, CODE.deadline, CODE.exhausted]) {
        door.reset();
        door.inPlace = () => (door.calls.length === 1 ? errorResponse(status, "later") : undefined);
        await call();
        assert.equal(door.calls.length, 2, `${name} ${status}`);
        assert.deepEqual(door.calls[0].body, door.calls[1].body, `${name} ${status}`);
      }
    }
  });

  // API-284
  test("publish() does not retry ABORTED, and advises rereading the identity topic", async () => {
    door.inPlace = () => errorResponse(CODE.aborted, "the history moved");
    const error = await expectFailure(() => backend.publish([post(envelopes.groupId(), "stale")]));
    assert.deepEqual([error.code, error.isRejected, error.retryable, door.calls.length], ["aborted", true, false, 1]);
    assert.match(error.message, /read the inbox's identity topic/);
  });

  // API-224
  test("a publish whose response is lost is resent unchanged and stored once", async () => {
    const group = envelopes.groupId();
    door.inPlace = async ({ method }, pass) => {
      if (method !== "Publish" || door.calls.length > 2) return undefined;
      await (await pass()).arrayBuffer();
      throw new TypeError("the connection was lost");
    };
    const [meta] = await backend.publish([post(group, "once")]);
    assert.equal(door.calls.length, 3);
    assert.ok(door.calls.every(({ body }) => body.equals(door.calls[0].body)));
    door.reset();
    const stored = await Array.fromAsync(backend.query(topics.groupMessages(group)));
    assert.deepEqual(
      stored.map((found) => found.meta),
      [meta],
    );
  });

  // API-224, API-290
  test("after a publish with an unknown outcome, settle() reports which envelopes were stored", async () => {
    const group = envelopes.groupId();
    const other = envelopes.groupId();
    const [before] = await published(group, "before");
    const sent = [post(group, "one"), post(other, "two")];
    let stored;
    door.reset();
    door.inPlace = async (_, pass) => {
      const { envelopeMetas } = await decodeResponse(await pass(), "xmtp.backend.v1.PublishResponse");
      stored = envelopeMetas.map(({ cursor }) => cursor.sequenceId);
      return errorResponse(CODE.range, "the answer is too long");
    };
    const error = await expectFailure(() => backend.publish(sent));
    assert.deepEqual(
      [error.code, error.isRejected, error.retryable, door.calls.length],
      ["out-of-range", false, false, 1],
    );
    assert.match(error.message, /settle/);
    door.reset();
    const never = post(group, "never published");
    const settled = await backend.settle([...sent, never], { after: before.sequenceId });
    assert.deepEqual(
      settled.map(({ outcome }) => outcome),
      ["stored", "stored", "not-stored"],
    );
    assert.deepEqual(
      settled.slice(0, 2).map(({ meta }) => meta.sequenceId),
      stored,
    );
    const absent = toClientEnvelope(keyPackage(installation(), inboxId(account())));
    assert.deepEqual(await backend.settle([absent]), [{ outcome: "unknown" }]);
  });

  test("an aborted call rejects with the signal's reason", async () => {
    const reason = new Error("enough");
    assert.equal(
      await expectFailure(() =>
        backend.newest(topics.groupMessages(envelopes.groupId()), { signal: AbortSignal.abort(reason) }),
      ),
      reason,
    );
    const controller = new AbortController();
    door.inPlace = () => {
      controller.abort(reason);
      return errorResponse(CODE.unavailable);
    };
    assert.equal(
      await expectFailure(() => backend.publish([post(envelopes.groupId(), "x")], { signal: controller.signal })),
      reason,
    );
    assert.equal(door.calls.length, 1);
  });
});
