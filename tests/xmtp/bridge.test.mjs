// Tests individual calls to the bridge, covering cases that are rare or slow to reach through a real SDK.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import net from "node:net";
import { text } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { MemoryBudget, networkPrefix } from "../../examples/xmtp-bridge/memory.ts";
import { Code, connect } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { commit, groupId, groupMessage, installationKey, privateMessage, welcomeTopic } from "../support/envelopes.mjs";
import * as identities from "../support/identities.mjs";
import { until } from "../support/until.mjs";
import { encode } from "../support/wire.mjs";
import { all, Connection, framed, one, pack, pathOf, unframed } from "./by_number.mjs";
import { addressesOf, Bridged } from "./examples.mjs";

const ASCENDING = 1;
const DESCENDING = 2;
const OPERATOR_TOKEN = "o".repeat(32);
const SLOW = "192.0.2.1";
const STOPPED = "192.0.2.2";
const OTHER = "192.0.2.3";
const PAGE = "https://app.example";

const times = (count, make) => Array.from({ length: count }, (_, index) => make(index));
const from = (address) => ({ "x-forwarded-for": `203.0.113.9, ${address}` });

const bridged = new Bridged();
let v3;
let direct;

before(async () => {
  const variables = {
    CONCLAVE_ALLOW_ANONYMOUS: true,
    CONCLAVE_ALLOWED_ORIGINS: PAGE,
    CONCLAVE_OPERATOR_TOKEN: OPERATOR_TOKEN,
    CONCLAVE_KEEPALIVE_INTERVAL_MS: 100,
    CONCLAVE_MAX_STATIC_TOPICS: 2,
    CONCLAVE_RATE_TRANSFER: "unlimited",
    CONCLAVE_RATE_OVERRIDES: `ip:${SLOW} identity_update=1/1; ip:${STOPPED} identity_update=1/86400`,
  };
  await bridged.start({ variables, trustedProxies: "127.0.0.1" }, ["--behind-proxy"]);
  v3 = new Connection(bridged.grpc);
  direct = connect(bridged.deployment.url);
});
after(async () => {
  v3?.close();
  await bridged.stop();
});

/** Publishes directly to the deployment, bypassing the bridge, and returns the sequence ids. */
const publish = async (...envelopes) =>
  (await direct.publish.publish({ envelopes })).envelopeMetas.map(({ cursor }) => cursor.sequenceId);

const queryGroup = (group, paging) => v3.call("MlsApi/QueryGroupMessages", { 1: group, 2: paging });
const idsOf = (page) => all(page, 1, 1, 1);
const cursorOf = (page) => one(page, 2, 3) ?? 0n;
const codeOf = async (...args) => (await v3.open(...args).ended).code;

async function signUp(owner = identities.account(), headers = {}) {
  const inbox = identities.inboxId(owner);
  return { inbox, update: await update(inbox, identities.create(owner), headers) };
}

async function update(inbox, step, headers) {
  const { payload } = await identities.identityUpdate(inbox, [step]);
  const bytes = Buffer.from(encode("xmtp.identity.associations.IdentityUpdate", payload.value));
  await v3.call("IdentityApi/PublishIdentityUpdate", { 1: bytes }, headers);
  return bytes;
}

describe("field mapping", () => {
  test("group messages keep their fields, and two sent in one request get increasing timestamps", async () => {
    const group = groupId();
    const text = privateMessage(group, [1]);
    const change = commit(group, "").payload.value.data;
    await v3.call("MlsApi/SendGroupMessages", { 1: [{ 1: { 1: text, 2: "hmac", 3: 1 } }, { 1: { 1: change } }] });
    const [first, second] = all(await queryGroup(group, { 1: ASCENDING }), 1, 1);
    assert.deepEqual(
      [3, 4, 5, 6].map((field) => one(first, field)),
      [Buffer.from(group), Buffer.from(text), Buffer.from("hmac"), 1n],
    );
    assert.deepEqual([one(first, 7) ?? 0n, one(second, 7)], [0n, 1n]);
    assert.ok(one(first, 2) < one(second, 2));
  });

  test("Welcomes and Welcome pointers round-trip, with metadata mapped between fields 7 and 5", async () => {
    const key = installationKey();
    const body = { 1: key, 2: "data", 3: "hpke", 4: 2 };
    await v3.call("MlsApi/SendWelcomeMessages", { 1: [{ 1: { ...body, 7: "metadata" } }, { 2: body }] });
    const { envelopes } = await direct.query.query({ queries: [{ topic: welcomeTopic(key) }] });
    assert.equal(`${Buffer.from(envelopes[0].envelope.payload.value.version.value.welcomeMetadata)}`, "metadata");
    const page = await v3.call("MlsApi/QueryWelcomeMessages", { 1: key, 2: { 1: ASCENDING } });
    const fieldsOf = (version, fields) => fields.map((field) => `${one(page, 1, version, field)}`);
    assert.deepEqual(fieldsOf(1, [4, 5, 6, 7]), ["data", "hpke", "2", "metadata"]);
    assert.deepEqual(fieldsOf(2, [4, 5, 6]), ["data", "hpke", "2"]);
    assert.deepEqual(one(page, 1, 2, 3), Buffer.from(key));
  });

  test("BatchQueryCommitLog returns logs in request order, with entries always ascending", async () => {
    const [group, empty] = times(2, groupId);
    const entries = [1, 2, 3].map((id) => pack({ 1: group, 2: id }));
    const signature = pack({ 1: randomBytes(64), 2: randomBytes(32) });
    await v3.call("MlsApi/BatchPublishCommitLog", {
      1: entries.map((entry) => ({ 1: group, 2: entry, 3: signature })),
    });
    const queries = [{ 1: empty }, { 1: group, 2: { 1: DESCENDING, 2: 2 } }];
    const [nothing, log] = all(await v3.call("MlsApi/BatchQueryCommitLog", { 1: queries }), 1);
    assert.deepEqual([one(nothing, 1), all(nothing, 2)], [Buffer.from(empty), []]);
    assert.deepEqual([all(log, 2, 2), one(log, 2, 3)], [entries.slice(0, 2), signature]);
    assert.equal(one(log, 3, 3), all(log, 2, 1)[1]);
    assert.equal(
      await codeOf("MlsApi/BatchQueryCommitLog", { 1: times(21, () => ({ 1: group })) }),
      Code.InvalidArgument,
    );
  });

  test("GetIdentityUpdates returns logs in request order, each starting after its own cursor", async () => {
    const owner = identities.account();
    const { inbox, update: first } = await signUp(owner);
    const second = await update(inbox, identities.add(identities.installation(), owner));
    const read = async (queries) => all(await v3.call("IdentityApi/GetIdentityUpdates", { 1: queries }), 1);
    const firstId = one((await read([{ 1: inbox }]))[0], 2, 1);
    const unknown = "ab".repeat(32);
    const logs = await read([{ 1: inbox, 2: firstId }, { 1: unknown }, { 1: inbox }]);
    assert.deepEqual(
      logs.map((log) => [`${one(log, 1)}`, all(log, 2, 3)]),
      [
        [inbox, [second]],
        [unknown, []],
        [inbox, [first, second]],
      ],
    );
  });
});

describe("pagination", () => {
  test("a page has at most 100 messages, and only a full page has a cursor", async () => {
    const group = groupId();
    const ids = await publish(...times(102, (index) => groupMessage(group, `${index}`)));
    for (const [limit, count] of [
      [0, 100],
      [500, 100],
      [7, 7],
    ]) {
      const page = await queryGroup(group, { 1: ASCENDING, 2: limit });
      assert.deepEqual([idsOf(page), cursorOf(page)], [ids.slice(0, count), ids[count - 1]]);
    }
    const last = await queryGroup(group, { 1: ASCENDING, 3: ids[99] });
    assert.deepEqual([idsOf(last), cursorOf(last)], [ids.slice(100), 0n]);
  });

  test("a descending query returns the newest message, and is unimplemented for a limit above 1", async () => {
    const group = groupId();
    const [, newest] = await publish(groupMessage(group, "a"), groupMessage(group, "b"));
    for (const direction of [0, DESCENDING])
      assert.deepEqual(idsOf(await queryGroup(group, { 1: direction, 2: 1 })), [newest]);
    assert.equal(
      await codeOf("MlsApi/QueryGroupMessages", { 1: group, 2: { 1: DESCENDING, 2: 2 } }),
      Code.Unimplemented,
    );
  });

  test("publishes and pages can exceed the deployment's size limits, and pages are capped at 25 MiB", async () => {
    const key = installationKey();
    for (const count of [14, 14]) {
      await v3.call("MlsApi/SendWelcomeMessages", { 1: times(count, () => ({ 1: { 1: key, 2: randomBytes(1e6) } })) });
    }
    const read = (after) => v3.call("MlsApi/QueryWelcomeMessages", { 1: key, 2: { 1: ASCENDING, 3: after } });
    const ids = idsOf(await read(0));
    assert.equal(ids.length, 26);
    assert.equal(idsOf(await read(ids.at(-1))).length, 2);
  });
});

describe("batches that exceed the deployment's limits", () => {
  test("FetchKeyPackages returns 248 results in request order, with empty entries for unknown keys", async () => {
    const installation = identities.installation();
    const bytes = identities.keyPackage(installation, "ab".repeat(32)).payload.value.keyPackageTlsSerialized;
    await v3.call("MlsApi/UploadKeyPackage", { 1: { 1: bytes }, 2: 1 });
    const isKnown = (index) => index === 150 || index === 247;
    const keys = times(248, (index) => (isKnown(index) ? installation.key : installationKey()));
    assert.deepEqual(
      all(await v3.call("MlsApi/FetchKeyPackages", { 1: keys }), 1),
      times(248, (index) => pack(isKnown(index) ? { 1: bytes } : {})),
    );
  });

  test("GetInboxIds returns 300 results in request order, with the id in field 2 and the kind in 3", async () => {
    const owner = identities.account();
    const { inbox } = await signUp(owner);
    const addresses = [...times(299, () => `0x${randomBytes(20).toString("hex")}`), owner.text];
    const response = await v3.call("IdentityApi/GetInboxIds", { 1: addresses.map((text) => ({ 1: text, 2: 1 })) });
    assert.deepEqual(
      all(response, 1).map((entry) => [`${one(entry, 1)}`, one(entry, 2)?.toString(), one(entry, 3)]),
      addresses.map((text) => [text, text === owner.text ? inbox : undefined, 1n]),
    );
  });

  test("GetNewestGroupMessage keeps request order, includes content on request, and fails over 25 MiB", async () => {
    const groups = times(6, groupId);
    const ids = [];
    for (const group of groups) ids.push(...(await publish(groupMessage(group, "x".repeat(900_000)))));
    for (const includeContent of [0, 1]) {
      const response = await v3.call("MlsApi/GetNewestGroupMessage", { 1: [groupId(), ...groups], 2: includeContent });
      assert.deepEqual(
        all(response, 1).map((entry) => one(entry, 1, 1, 1)),
        [undefined, ...ids],
      );
      assert.equal(response.length > 5e6, includeContent === 1);
    }
    assert.equal(
      await codeOf("MlsApi/GetNewestGroupMessage", { 1: times(1000, () => groups[0]), 2: 1 }),
      Code.OutOfRange,
    );
  });
});

describe("streams", () => {
  const subscribe = (filters) => v3.open("MlsApi/SubscribeGroupMessages", { 1: filters });
  const received = (stream, count) =>
    until(`${count} messages`, () => stream.messages().length >= count && stream.messages().map((m) => one(m, 1, 1)));

  /**
   * Opens a new stream and waits for three keepalives on it. By then, every stream opened earlier has also received
   * keepalives.
   */
  async function keepalivesPass() {
    const stop = new AbortController();
    const topics = [{ topic: welcomeTopic(installationKey()) }];
    let count = 0;
    for await (const { response } of direct.subscription.subscribeStatic({ topics }, { signal: stop.signal })) {
      if (response.case === "keepalive" && ++count === 3) break;
    }
    stop.abort();
  }

  test("a stream replays from the lowest cursor, then delivers live messages, exactly one per frame", async () => {
    const group = groupId();
    const ids = await publish(...times(3, (index) => groupMessage(group, `${index}`)));
    const stream = subscribe([
      { 1: group, 2: ids[2] },
      { 1: group, 2: ids[0] },
    ]);
    await received(stream, 2);
    await keepalivesPass();
    ids.push(...(await publish(groupMessage(group, "live"))));
    assert.deepEqual(await received(stream, 3), ids.slice(1));
    stream.cancel();
  });

  test("a stream without filters receives response headers and stays open", async () => {
    const stream = subscribe([]);
    assert.equal((await stream.headers)[":status"], 200);
    await keepalivesPass();
    assert.deepEqual([stream.isOpen(), stream.messages()], [true, []]);
    stream.cancel();
  });

  test("a stream can subscribe to more groups than the deployment's per-stream limit", async () => {
    const groups = times(5, groupId);
    const stream = subscribe(groups.map((group) => ({ 1: group })));
    const ids = await publish(...groups.map((group) => groupMessage(group, "hello")));
    assert.deepEqual(new Set(await received(stream, 5)), new Set(ids));
    stream.cancel();
  });

  test("cancelling a stream also closes the bridge's stream to the deployment", async () => {
    const openStreams = async () => {
      const headers = { authorization: `Bearer ${OPERATOR_TOKEN}` };
      const metrics = await (await fetch(`${bridged.deployment.url}/metrics`, { headers })).text();
      return Number(/^xmtp_stream_sessions\{.*static.*\} (\d+)$/m.exec(metrics)[1]);
    };
    await until("the earlier streams to close", async () => (await openStreams()) === 0);
    const stream = subscribe([{ 1: groupId() }]);
    await until("the stream to open", async () => (await openStreams()) === 1);
    stream.cancel();
    await until("the stream to close", async () => (await openStreams()) === 0);
  });

  test("a stream that the deployment rejects ends with the deployment's status code", async () => {
    assert.equal((await subscribe([{ 1: groupId(), 2: 2n ** 63n }]).ended).code, Code.InvalidArgument);
  });

  test("a stream survives a deployment crash without losing or duplicating messages", async () => {
    const group = groupId();
    const stream = subscribe([{ 1: group }]);
    const ids = await publish(groupMessage(group, "before"));
    await received(stream, 1);
    await bridged.deployment.killRuntime();
    ids.push(...(await until("a publish", () => publish(groupMessage(group, "after")))));
    assert.deepEqual(await received(stream, 2), ids);
    stream.cancel();
  });
});

describe("limits and invalid requests", () => {
  test("the bridge waits out a short rate limit instead of failing the call", async () => {
    await Promise.all(times(3, () => signUp(identities.account(), from(SLOW))));
  });

  test("a long rate limit returns ResourceExhausted and does not affect other callers", async () => {
    await signUp(identities.account(), from(STOPPED));
    await assert.rejects(signUp(identities.account(), from(STOPPED)), { actual: Code.ResourceExhausted });
    await signUp(identities.account(), from(OTHER));
  });

  test("unsupported methods return Unimplemented in the response headers", async () => {
    for (const name of ["RegisterInstallation", "RevokeInstallation", "GetIdentityUpdates", "Subscribe", "toString"]) {
      assert.equal((await v3.open(`MlsApi/${name}`, {}).headers)["grpc-status"], `${Code.Unimplemented}`);
    }
  });

  test("malformed, compressed and oversized requests fail with the matching gRPC status", async () => {
    const FETCH = "MlsApi/FetchKeyPackages";
    for (const [method, request, code] of [
      [FETCH, Buffer.alloc(0), Code.InvalidArgument],
      [FETCH, framed(Buffer.from([10]), 9), Code.InvalidArgument],
      [FETCH, framed(Buffer.from([10, 200])), Code.InvalidArgument],
      [FETCH, Buffer.from([1, 0, 0, 0, 0]), Code.Unimplemented],
      [FETCH, framed(Buffer.alloc(0), 25 * 2 ** 20 + 1), Code.OutOfRange],
      [FETCH, framed(Buffer.alloc(2 * 100_001, Buffer.from([10, 0]))), Code.OutOfRange],
      [FETCH, { 1: "short" }, Code.InvalidArgument],
      ["IdentityApi/GetIdentityUpdates", { 1: { 1: `${"ab".repeat(32)}zz` } }, Code.InvalidArgument],
      ["IdentityApi/PublishIdentityUpdate", {}, Code.InvalidArgument],
      ["MlsApi/UploadKeyPackage", {}, Code.InvalidArgument],
      ["MlsApi/SendGroupMessages", { 1: {} }, Code.InvalidArgument],
      ["MlsApi/SendWelcomeMessages", { 1: {} }, Code.InvalidArgument],
      ["MlsApi/BatchPublishCommitLog", { 1: {} }, Code.InvalidArgument],
    ]) {
      const ended = await v3.open(method, request).ended;
      assert.equal(ended.code, code, `${method}: ${ended.message}`);
    }
  });

  test("an IP address over its memory quota is rejected until its streams close, while others succeed", async (t) => {
    const { grpc } = await addressesOf(bridged.spawn(bridged.deployment.url, "--memory-mib", "1", "--behind-proxy"));
    const small = new Connection(grpc);
    t.after(() => small.close());
    const lookUp = async (address) => (await small.open("IdentityApi/GetInboxIds", {}, from(address)).ended).code;
    const streams = times(16, () => small.open("MlsApi/SubscribeGroupMessages", {}, from(STOPPED)));
    await Promise.all(streams.map(({ headers }) => headers));
    assert.deepEqual([await lookUp(STOPPED), await lookUp(OTHER)], [Code.ResourceExhausted, 0]);
    assert.equal(await lookUp(`${STOPPED}:50000`), Code.ResourceExhausted, "a port makes no other caller");
    for (const stream of streams) stream.cancel();
    await until("room again", async () => (await lookUp(STOPPED)) === 0);
  });

  test("IPv6 addresses in the same /48 share one memory quota", () => {
    const memory = new MemoryBudget(100);
    const take = (address) => memory.openLease(address, new AbortController().signal).reserve(30);
    take("2001:db8::1");
    assert.throws(() => take("2001:0db8:0:ffff:1:2:3:4"), /quota/);
    take("2001:db8:1::1");
    assert.equal(networkPrefix("::ffff:192.0.2.1"), "192.0.2.1");
  });

  test("proxied requests fail with Unavailable if the deployment does not allow anonymous access", async (t) => {
    const closed = await Deployment.start({ shards: 1 });
    t.after(() => closed.stop());
    const { port } = new URL((await addressesOf(bridged.spawn(closed.url))).web);
    const statusOf = async (version, ...lines) => {
      const body = framed(pack({ 1: groupId(), 2: { 1: ASCENDING } }));
      const head = [
        `POST ${pathOf("MlsApi/QueryGroupMessages")} HTTP/${version}`,
        ...["host: localhost", "connection: close", "content-type: application/grpc-web", ...lines],
        `content-length: ${body.length}\r\n\r\n`,
      ];
      const socket = net.connect(port, "127.0.0.1");
      socket.write(Buffer.concat([Buffer.from(head.join("\r\n")), body]));
      return Number(/grpc-status: ?(\d+)/.exec(await text(socket))[1]);
    };
    assert.equal(await statusOf("1.1"), 0);
    for (const proxied of [["1.0"], ["1.1", "x-forwarded-proto: https"], ["1.1", "x-forwarded-for: 192.0.2.1"]])
      assert.equal(await statusOf(...proxied), Code.Unavailable, String(proxied));
  });

  test("the bridge exits at startup if the deployment requires credentials", async (t) => {
    const variables = { CONCLAVE_AUTH_ENABLED: true, CONCLAVE_AUTH_API_KEY_app: "k".repeat(32) };
    const closed = await Deployment.start({ shards: 1, variables });
    t.after(() => closed.stop());
    const bridge = bridged.spawn(closed.url);
    assert.equal(await bridge.ended, 1);
    assert.match(bridge.stderr, /requires credentials/);
  });
});

describe("gRPC-Web", () => {
  const post = (method, request, origin = PAGE, signal) =>
    fetch(bridged.web + pathOf(method), {
      method: "POST",
      headers: { "content-type": "application/grpc-web+proto", origin },
      body: framed(pack(request)),
      signal,
    });
  const framesOf = async (response) => unframed(Buffer.from(await response.arrayBuffer()));

  test("a CORS preflight response allows any origin and any header", async () => {
    const { status, headers } = await fetch(bridged.web + pathOf("MlsApi/FetchKeyPackages"), { method: "OPTIONS" });
    assert.deepEqual([status, headers.get("access-control-allow-origin")], [204, "*"]);
    assert.match(headers.get("access-control-allow-headers"), /^\*/);
  });

  test("an allowed origin gets its response and trailers in the body, and others get PermissionDenied", async () => {
    const group = groupId();
    const ids = await publish(groupMessage(group, "hello"));
    const query = ["MlsApi/QueryGroupMessages", { 1: group, 2: { 1: ASCENDING } }];
    const response = await post(...query);
    assert.equal(response.headers.get("access-control-allow-origin"), "*");
    const [page, trailers] = await framesOf(response);
    assert.deepEqual(idsOf(page), ids);
    assert.match(`${trailers}`, /^grpc-status:0\r\n/);
    assert.match(`${await framesOf(await post(...query, "https://other.example"))}`, /^grpc-status:7\r\n/);
  });

  test("a stream sends its response headers without waiting for the first message", async (t) => {
    const group = groupId();
    const response = await post("MlsApi/SubscribeGroupMessages", { 1: { 1: group } }, PAGE, t.signal);
    const [id] = await publish(groupMessage(group, "hello"));
    let bytes = Buffer.alloc(0);
    for await (const chunk of response.body) if (unframed((bytes = Buffer.concat([bytes, chunk]))).length > 0) break;
    assert.equal(one(unframed(bytes)[0], 1, 1), id);
  });
});
