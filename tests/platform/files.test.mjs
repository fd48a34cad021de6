// Tests file uploads and downloads over plain HTTP in the real runtime, with files stored in Durable Objects and in R2.
// tests/sim covers the protocol rules.

import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import { after, before, describe, test } from "node:test";
import { connect } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { emulatorUrl, startEmulator } from "../support/emulator.mjs";
import { AS_OPERATOR, OPERATOR, operate } from "../support/operator.mjs";
import { until } from "../support/until.mjs";

const MIB = 1 << 20;
const variables = { ...OPERATOR, CONCLAVE_FILES_ENABLED: "true", CONCLAVE_ALLOW_ANONYMOUS: "true" };

const sha256 = (bytes) => createHash("sha256").update(bytes).digest();

/**
 * Calls `CreateUpload`. The returned `put` sends exactly the request that the response describes, with `bytes` as its
 * default body.
 */
async function create(url, bytes) {
  const request = { contentDigest: sha256(bytes), contentLength: BigInt(bytes.length) };
  const { method, url: target, headers: listed } = await connect(url).attachment.createUpload(request);
  const headers = Object.fromEntries(listed.map(({ name, value }) => [name, value]));
  const put = async (body = bytes) => statusOf(fetch(target, { method, headers, body, duplex: "half" }));
  return { target, headers, put };
}

async function statusOf(request) {
  const response = await request;
  await response.arrayBuffer();
  return response.status;
}

async function assertServed(target, bytes) {
  const response = await fetch(target);
  assert.equal(response.status, 200);
  assert.ok(bytes.equals(Buffer.from(await response.arrayBuffer())));
}

describe("files stored in Durable Objects, behind the gateway", () => {
  let deployment;
  before(async () => {
    const more = { CONCLAVE_ALLOWED_ORIGINS: "https://app.example", CONCLAVE_REQUEST_LOGGER: "true" };
    deployment = await Deployment.start({ shards: 1, variables: { ...variables, ...more } });
  });
  after(() => deployment?.stop());

  const metric = async (pattern) =>
    Number(pattern.exec(await (await fetch(`${deployment.url}/metrics`, AS_OPERATOR)).text())?.[1]);

  // ATCH-001, ATCH-007, ATCH-010, ATCH-025
  test("an uploaded script survives a crash and is served with headers that prevent execution", async () => {
    const script = Buffer.from("<script>steal(indexedDB)</script>");
    const { attachments } = await connect(deployment.url).configuration.getConfiguration({});
    const { target, put } = await create(deployment.url, script);
    assert.equal(attachments.baseUrl, `${deployment.url}/files`);
    assert.equal(target, `${attachments.baseUrl}/${sha256(script).toString("hex")}`);
    assert.deepEqual([await statusOf(fetch(target)), await put(), await put()], [404, 201, 412]);
    await deployment.killRuntime();
    await until("the runtime to answer", async () => (await statusOf(fetch(target))) === 200);
    await assertServed(target, script);
    const expected = {
      "content-type": "application/octet-stream",
      "x-content-type-options": "nosniff",
      "content-disposition": "attachment",
      "content-length": String(script.length),
    };
    for (const method of ["GET", "HEAD"]) {
      const { headers } = await fetch(target, { method });
      assert.deepEqual(Object.fromEntries(Object.keys(expected).map((name) => [name, headers.get(name)])), expected);
    }
    await until("a download in the log", () => deployment.log.includes('"method":"/files/Download"'));
  });

  // ATCH-007
  test("only allowed origins can upload and download, and the CORS preflight allows PUT", async () => {
    const bytes = randomBytes(10);
    const { target, headers } = await create(deployment.url, bytes);
    const asked = { "access-control-request-method": "PUT", "access-control-request-headers": "conclave-upload" };
    const preflight = await fetch(target, { method: "OPTIONS", headers: asked });
    assert.match(preflight.headers.get("access-control-allow-methods"), /PUT/);
    for (const [origin, expected] of [
      ["https://other.example", [403, 403]],
      ["https://app.example", [201, 200]],
    ]) {
      const put = await statusOf(fetch(target, { method: "PUT", headers: { ...headers, origin }, body: bytes }));
      assert.deepEqual([put, await statusOf(fetch(target, { headers: { origin } }))], expected);
    }
    assert.equal(await statusOf(fetch(target, { method: "DELETE" })), 405);
  });

  test("a maximum-size file round-trips, and an aborted download also ends in the Worker", async () => {
    const bytes = randomBytes(25 * MIB + 16);
    const { target, put } = await create(deployment.url, bytes);
    assert.equal(await put(), 201);
    await assertServed(target, bytes);
    const [response] = await once(http.get(target), "response");
    await once(response, "readable");
    response.destroy();
    const inFlight = /^\w*in_flight\w*{[^}]*"Download"[^}]*} (\d+)$/m;
    await until("the download to end", async () => (await metric(inFlight)) === 0);
  });
});

describe("files stored in an R2 bucket, without the gateway", () => {
  const folder = temporaryFolder();
  const bytes = randomBytes(2 * MIB + 3);
  const digest = sha256(bytes).toString("hex");
  let emulator;
  let url;

  async function start(state, bindings, more) {
    await emulator?.dispose();
    const all = { ...variables, CONCLAVE_IDENTIFIER: "files", CONCLAVE_REQUEST_LOGGER: "false", ...more };
    emulator = startEmulator({ variables: all, state: `${folder.path}/${state}`, bindings });
    url = await emulatorUrl(emulator);
  }
  before(() => start("first", { ConclaveArchive: { type: "r2", name: "archive" } }));
  after(async () => {
    await emulator?.dispose();
    folder.remove();
  });

  const pieces = async () => (await (await emulator.getR2Bucket("ConclaveArchive")).list()).objects.length;

  // ATCH-023
  test("a mismatched or incomplete upload creates no file, with or without a content length", async () => {
    const { target, headers, put } = await create(url, bytes);
    const chunked = (body) => new Blob([body]).stream();
    const longer = Buffer.concat([bytes, Buffer.of(0)]);
    for (const body of [randomBytes(bytes.length), longer, chunked(longer), chunked(bytes.subarray(1))])
      assert.equal(await put(body), 400);
    assert.equal(await statusOf(fetch(target, { method: "PUT", body: bytes })), 403);
    await until("the pieces to be deleted", async () => (await pieces()) === 0);

    const unfinished = http.request(target, { method: "PUT", headers }).on("error", () => {});
    try {
      unfinished.write(bytes.subarray(0, 1.5 * MIB));
      await until("the first piece to be written", async () => (await pieces()) === 1);
      assert.equal(await statusOf(fetch(target)), 404);
      assert.equal(await put(chunked(bytes)), 201);
      await assertServed(target, bytes);
    } finally {
      unfinished.destroy();
    }
  });

  test("backed-up files can be restored to a deployment without a bucket, then deleted", async () => {
    const backup = `${folder.path}/backup`;
    assert.ok((await operate(url, "callers")).callers[0].bytes >= bytes.length);
    await operate(url, "backup", backup);
    await start("second", {}, { CONCLAVE_RATE_DOWNLOAD: "3000/86400" });
    await operate(url, "restore", backup);
    const target = `${url}/files/${digest}`;
    await assertServed(target, bytes);
    const rejected = await fetch(target);
    assert.deepEqual([rejected.status, Number(rejected.headers.get("retry-after")) > 0], [429, true]);
    const { objects, warnings } = await operate(url, "status");
    assert.deepEqual([objects.find(({ name }) => name === "files").archive.bytes, warnings], [bytes.length, []]);
    assert.deepEqual(await operate(url, "delete-file", digest), { deleted: 1 });
    assert.equal(await statusOf(fetch(target)), 404);
  });
});
