// `routeApprovals` in workerd. Every answer here is held against apps/approvals/docs/approvals.openapi.yaml. An agent stays open for ten seconds,
// so each test has its own, and they run side by side. Only the devices have a delayed link.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { Validator } from "@seriousme/openapi-schema-validator";
import { Ajv2020 } from "ajv/dist/2020.js";
import { Webhook } from "standardwebhooks";
import { verifyApproval } from "../../target/approvals-package/dist/index.js";
import { DELAYED, temporaryFolder } from "../support/deployment.mjs";
import { HttpApprovals, secretOf } from "../support/http_approvals.mjs";
import { root } from "../support/project.mjs";
import { read } from "../support/samples.mjs";
import { SOON_MS, until } from "../support/until.mjs";

const validator = new Validator();
assert.deepEqual(await validator.validate(path.join(root, "apps/approvals/docs/approvals.openapi.yaml")), {
  valid: true,
});
const described = validator.resolveRefs();
const ajv = new Ajv2020({ allowUnionTypes: true });

function assertFits({ content }, value) {
  assert.ok(ajv.validate(content["application/json"].schema, value), `${ajv.errorsText()}: ${JSON.stringify(value)}`);
}

const CALLBACK_SECRET = `whsec_${Buffer.alloc(32, 0xfb).toString("base64")}`;
const eventually = (what, probe) => until(what, probe, 4 * SOON_MS, 250);
const requestOf = (key, more) => ({ to: "user:nobody", key, text: "Buy?", ...more });

/** A callback's receiver. `answer` may leave a response open. */
async function receiver(t, answer) {
  const got = [];
  const server = http.createServer(async (request, response) => {
    const body = new Webhook(CALLBACK_SECRET).verify(await text(request), request.headers);
    assertFits(described.webhooks.ended.post.requestBody, body);
    got.push({ ...body, id: request.headers["webhook-id"] });
    answer(response, body, got.length);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return { got, callback: { url: `http://127.0.0.1:${server.address().port}/`, secret: CALLBACK_SECRET } };
}

const stage = new HttpApprovals();
before(async () => {
  await stage.start();
  Object.assign(stage.link, DELAYED);
});
after(() => stage.stop());

/** Returns the answer's body, with its HTTP status as `http` if it is an error. */
async function call(agent, target, body, headers) {
  const response = await stage.fetch(agent, target, body, headers);
  const { pathname, searchParams } = new URL(response.url);
  const operation = described.paths[pathname][body === undefined ? "get" : "post"];
  const answer = await response.json();
  assertFits(operation.responses[response.status] ?? operation.responses.default, answer);
  if (!response.ok) {
    assert.match(operation.responses.default.description, new RegExp(`\\| ${response.status} \\|.*\`${answer.code}\``));
    return { ...answer, http: response.status };
  }
  if (body?.constructor === Object) assertFits(operation.requestBody, body);
  for (const name of searchParams.keys()) assert.ok(operation.parameters.some((one) => one.name === name));
  return answer;
}

async function assertRefused(answered, status, code) {
  const answer = await answered;
  assert.deepEqual([answer.http, answer.code], [status, code], answer.message);
}

const logOf = (agent) => stage.worker.call(agent, "log");
const own = (agent, ...args) => stage.worker.call(agent, "own", ...args);
const askOwn = (agent, key) => own(agent, "requestApproval", "user:nobody", { key, text: "Buy?" });
const keysOf = ({ approvals }) => approvals.map(({ key }) => key);
const handled = (agent, key) =>
  eventually(`onApproval of ${key}`, async () => (await logOf(agent)).results.includes(key));

describe("approvals over HTTP", { concurrency: true, timeout: 8 * SOON_MS }, () => {
  test("a request with a file is edited, and its receipt has what was sent", async () => {
    const { endpoint, next } = await stage.device("ann", "till");
    const file = new File([Uint8Array.of(0, 255, 13, 10)], 'Größe "3".pdf', { type: "application/pdf" });
    const form = new FormData();
    const terms = { to: ["user:ann"], input: { euros: 80 }, editable: { euros: { type: "integer" } }, need: null };
    const request = requestOf("a&b/ü", { ...terms, files: [{ name: file.name, type: file.type }] });
    assertFits(described.paths["/conclave/approvals"].post.requestBody, request);
    form.append("request", new Blob([JSON.stringify(request)]));
    form.append("file", file, "ignored");
    const { id, status } = await call("till", "", form);
    assert.equal(status, "open");
    const waiting = call("till", `/find?${new URLSearchParams({ key: request.key, wait: 50 })}`);
    await (await next()).approve({ edit: { euros: 50 } });
    const expect = { asker: "agent:till", to: "user:ann", key: request.key, input: { euros: 50 }, files: [file] };
    for (const ended of [await waiting, await call("till", "", form)]) {
      assert.deepEqual([ended.id, ended.status], [id, "edited"]);
      const registryKey = await endpoint.registryKey();
      await verifyApproval(ended.receipt, { registryKey, expect: { ...expect, outcome: "edited" } });
    }
    await assertRefused(call("till", "", requestOf(request.key)), 409, "idempotency-conflict");
  });

  test("a withdrawn and an expired request have receipts too, and the list comes in pages", async () => {
    const registryKey = await (await stage.device("ben", "desk")).endpoint.registryKey();
    for (const key of ["withdrawn", "open"]) await call("desk", "", requestOf(key));
    const ended = [
      await call("desk", "/withdraw", { key: "withdrawn", note: "Cancelled." }),
      await call("desk", "?wait=50", requestOf("expired", { expiresAt: Date.now() + 8_000 })),
    ];
    for (const { key, receipt } of ended)
      await verifyApproval(receipt, {
        registryKey,
        expect: { asker: "agent:desk", to: "user:nobody", key, outcome: key },
      });
    const first = await call("desk", "?limit=2");
    const second = await call("desk", `?${new URLSearchParams({ limit: 2, after: first.next })}`);
    assert.deepEqual([keysOf(first), keysOf(second), second.next], [["withdrawn", "open"], ["expired"], null]);
    for (const status of ["open", "expired"])
      assert.deepEqual(keysOf(await call("desk", `?status=${status}`)), [status]);
    assert.deepEqual(keysOf(await call("desk", `?since=0&until=${first.approvals[0].askedAt}`)), []);
  });

  test("a stranger, a browser, a user and a bad body are refused, and nothing is asked", async () => {
    const request = requestOf("refused");
    for (const authorization of ["", "Bearer shop", `Bearer ${secretOf("shop")}x`, secretOf("shop")])
      await assertRefused(call(undefined, "", request, { authorization }), 401, "unauthenticated");
    await assertRefused(call(undefined, "", request, { cookie: "session=1" }), 401, "unauthenticated");
    await assertRefused(call("shop", "", request, { origin: stage.worker.url }), 403, "permission-denied");
    await assertRefused(call("user", "", request), 403, "permission-denied");
    assert.equal((await stage.fetch("shop", "/withdraw")).status, 405);
    const long = JSON.stringify(requestOf("long", { text: "x".repeat(131_072) }));
    for (const body of [long, new Blob([long])]) await assertRefused(call("shop", "", body), 413, "too-large");
    const withInput = (input) => `{"to":"user:ann","key":"k","text":"Buy?","input":${input}}`;
    for (const input of ["1917043659912705281", '"\\ud800"', "[".repeat(60_000) + "]".repeat(60_000)])
      await assertRefused(call("shop", "", withInput(input)), 400, "content-invalid");
    await assertRefused(call("shop", "", { ...request, agent: "till" }), 400, "invalid-options");
    await assertRefused(call("shop", "", {}), 400, "invalid-options");
    await assertRefused(call("shop", "", { ...request, to: "ann" }), 400, "invalid-address");
    const type = { "content-type": "multipart/form-data; boundary=x" };
    await assertRefused(call("shop", "", "no form", type), 400, "invalid-options");
    assert.deepEqual(await call("shop", ""), { approvals: [], next: null });

    await call("other-shop", "", request);
    await assertRefused(call("shop", "/find?key=refused"), 404, "not-found");
    await assertRefused(call("shop", "/withdraw", { key: "refused" }), 404, "not-found");
  });

  test("a caller cannot reach the object's own approval, even with an equal request", async () => {
    await askOwn("mill", "own");
    await call("mill", "", requestOf("caller's"));
    await assertRefused(call("mill", "", requestOf("own", { state: "run" })), 409, "idempotency-conflict");
    await assertRefused(call("mill", "/find?key=own&wait=50"), 404, "not-found");
    await assertRefused(call("mill", "/withdraw", { key: "own" }), 404, "not-found");
    for (const query of ["", "?status=open"]) assert.deepEqual(keysOf(await call("mill", query)), ["caller's"]);
    assert.deepEqual(keysOf(await call("mill", "?limit=1")), [], "a page reads no more than its limit");
    assert.equal(await own("mill", "findApproval", "own"), "open");
  });

  test("the object cannot reach a caller's approval, but can list its receipt for an auditor", async () => {
    await call("farm", "", requestOf("caller's"));
    await askOwn("farm", "own");
    assert.equal(await askOwn("farm", "caller's"), "idempotency-conflict");
    assert.equal(await own("farm", "withdrawApproval", "caller's"), "not-found");
    for (const find of ["findApproval", "findOnEndpoint"]) assert.equal(await own("farm", find, "caller's"), undefined);
    await call("farm", "/withdraw", { key: "caller's" });
    assert.deepEqual(await stage.worker.call("farm", "receipts"), { own: null });
    const all = await stage.worker.call("farm", "receipts", { includeHttp: true });
    assert.deepEqual(Object.keys(all), ["caller's", "own"]);
    assert.equal(JSON.parse(all["caller's"]).outcome.payload.outcome, "withdrawn");
  });

  test("a request that was stored without an owner still reaches both sides", async (t) => {
    const { got, callback } = await receiver(t, (response) => response.end());
    await stage.worker.call("attic", "callBack", callback);
    await call("attic", "", requestOf("old", { state: "run" }));
    await stage.worker.call("attic", "removeOwner", "old");
    assert.equal(await own("attic", "withdrawApproval", "old"), "withdrawn");
    await Promise.all([handled("attic", "old"), eventually("the callback", () => got.length > 0)]);
    assert.equal((await call("attic", "", requestOf("old"))).status, "withdrawn");
  });

  test("forms that declare all the memory for bodies and send none of it stop no request", async (t) => {
    const headers = {
      authorization: `Bearer ${secretOf("dock")}`,
      "content-type": "multipart/form-data; boundary=x",
      "content-length": 5 << 20,
    };
    for (let count = 0; count < 6; count += 1) {
      const upload = http.request(`${stage.url}/approvals`, { method: "POST", headers, signal: t.signal });
      await new Promise((resolve) => upload.on("error", () => {}).write("-", resolve));
      // A call without a body gives the upload time to reach the agent.
      await call("dock", "");
    }
    assert.equal((await call("dock", "", requestOf("after"))).status, "open");
  });

  test("256 calls wait at most, while the agent sleeps and while the app's handler hangs", async () => {
    await askOwn("hall", "never handled");
    await call("hall", "", requestOf("awaited"));
    const wait = async () => {
      const answer = await call("hall", "/find?key=awaited&wait=50");
      return answer.status === "open" ? wait() : answer;
    };
    const waits = Array.from({ length: 257 }, wait);
    await assertRefused(Promise.race(waits), 429, "resource-exhausted");
    await eventually("its sleep", async () => (await logOf("hall")).isAsleep);
    await own("hall", "withdrawApproval", "never handled");
    await handled("hall", "never handled");
    await call("hall", "/withdraw", { key: "awaited" });
    assert.equal((await Promise.all(waits)).filter(({ status }) => status === "withdrawn").length, 256);
  });

  test("a callback that hangs delays no other, and onApproval gets no result of a caller", async (t) => {
    const { got, callback } = await receiver(t, (response, _, count) => count > 1 && response.end());
    await stage.worker.call("bell", "callBack", callback);
    const one = await call("bell", "", requestOf("one", { state: "run 1" }));
    await assertRefused(call("bell", "", requestOf("one", { text: "Sell?", state: "x" })), 409, "idempotency-conflict");
    await call("bell", "", requestOf("silent"));
    const two = await call("bell", "", requestOf("two", { state: "run 2" }));
    await call("bell", "/withdraw", { key: "silent" });
    // Both end together, so that the retry cannot overtake a slow call of this test. Whichever comes first hangs.
    await Promise.all(["one", "two"].map((key) => call("bell", "/withdraw", { key })));
    await eventually("the retry", () => got.length >= 3);
    const expected = [
      { key: "one", state: "run 1", id: one.id },
      { key: "two", state: "run 2", id: two.id },
    ];
    const [hung, other] = got[0].key === "one" ? expected : expected.toReversed();
    assert.deepEqual(got, [hung, other, hung]);
    const { results, errors } = await logOf("bell");
    assert.deepEqual(results, []);
    assert.match(errors.join(), new RegExp(`callback for ${hung.key} will be tried again`));
  });

  test("the guide's approval with curl gives a receipt", async (t) => {
    const folder = temporaryFolder();
    t.after(folder.remove);
    const [, script] = /^```sh curl\n([^]*?)^```$/m.exec(read("apps/approvals/docs/python.md"));
    const { endpoint, next } = await stage.device("dana@example.org", "shell");
    // The script must neither use this proxy, where nothing listens, nor import this file.
    const proxy = { http_proxy: "http://127.0.0.1:2", no_proxy: "", NO_PROXY: "" };
    fs.writeFileSync(path.join(folder.path, "json.py"), "raise SystemExit(1)");
    const env = { ...process.env, ...proxy, CONCLAVE_URL: stage.url, CONCLAVE_CREDENTIAL: secretOf("shell") };
    const ran = promisify(execFile)("sh", ["-ec", script], { cwd: folder.path, env });
    await Promise.all([ran, next().then((request) => request.approve())]);
    await verifyApproval(fs.readFileSync(path.join(folder.path, "receipt.json"), "utf8"), {
      registryKey: await endpoint.registryKey(),
      expect: { asker: "agent:shell", to: endpoint.user, key: "refund/8", input: { euros: 80 } },
    });
  });
});

describe("approvals over HTTP, one test at a time", { timeout: 8 * SOON_MS }, () => {
  test("the approvals of callers who ask at once all end", async () => {
    const devices = await Promise.all(["cem", "dev", "eva", "fay"].map((user) => stage.device(user, "crowd")));
    const ends = await stage.rush("crowd", devices, 10);
    assert.deepEqual(
      ends.map(({ status }) => status),
      Array(10).fill("approved"),
    );
  });

  test("a call of a later version's Worker can be retried", async () => {
    const { status, body } = await stage.worker.call("porter", "conclaveApprovals", { kind: "later" }, null);
    assert.deepEqual([status, body.code, body.retryable], [503, "unavailable", true]);
  });

  test("the largest file is accepted, and one byte more is refused", async () => {
    const ask = (key, size) => {
      const form = new FormData();
      form.append("request", new Blob([JSON.stringify(requestOf(key, { files: [{ name: "a", type: "image/png" }] }))]));
      form.append("file", new Blob([new Uint8Array(size)]));
      return call("porter", "", form);
    };
    await assertRefused(ask("too large", 8 * 2 ** 20 + 1), 413, "too-large");
    assert.equal((await ask("largest", 8 * 2 ** 20)).status, "open");
  });

  test("a Worker that is killed during a wait and during a callback loses neither", async (t) => {
    const { got, callback } = await receiver(t, (response, _, count) => count > 1 && response.end());
    await stage.worker.call("phoenix", "callBack", callback);
    const { id } = await call("phoenix", "", requestOf("waited for"));
    const lost = assert.rejects(call("phoenix", "/find?key=waited+for&wait=50"));
    await call("phoenix", "", requestOf("called back", { state: "run" }));
    await call("phoenix", "/withdraw", { key: "called back" });
    await eventually("the first attempt", () => got.length === 1);
    await stage.worker.restart();
    await lost;
    await eventually("the second attempt", () => got.length === 2);
    assert.equal(await askOwn("phoenix", "waited for"), "idempotency-conflict");
    assert.partialDeepStrictEqual(await call("phoenix", "", requestOf("waited for")), { id, status: "open" });
  });

  test("the operator reads the requests of both sides, and can neither ask nor withdraw", async () => {
    await askOwn("mine", "own");
    await call("mine", "", requestOf("caller's"));
    await assertRefused(call("operator.mine", "", requestOf("operator's")), 403, "permission-denied");
    for (const key of ["own", "caller's"]) {
      await assertRefused(call("operator.mine", "/withdraw", { key }), 403, "permission-denied");
      assert.equal((await call("operator.mine", `/find?key=${key}`)).status, "open");
    }
    assert.deepEqual(keysOf(await call("operator.mine", "")), ["own", "caller's"]);
    const authorization = `Bearer ${secretOf("operator.mine")}x`;
    await assertRefused(call(undefined, "", undefined, { authorization }), 401, "unauthenticated");
  });

  test("find and list give each addressee's state with the decisions so far, and the list filters by addressee", async () => {
    const { next } = await stage.device("gil", "forge");
    const terms = { to: ["user:Gil", "user:gil"], need: 2, input: { euros: 80 } };
    await call("forge", "", requestOf("team", { ...terms, causedBy: "user:kim" }));
    await call("forge", "", requestOf("other"));
    await (await next()).approve({ note: "Fine" });
    const found = await eventually("the decision", async () => {
      const answer = await call("forge", "/find?key=team");
      return answer.decisions.length > 0 && answer;
    });
    assert.partialDeepStrictEqual(found, {
      ...terms,
      addressees: [
        { address: "user:Gil", state: "no-device" },
        { address: "user:gil", state: "decided" },
      ],
      decisions: [{ by: "user:gil", verdict: "approve", edit: null, note: "Fine" }],
    });
    assert.deepEqual((await call("forge", "?to=user:gil")).approvals, [found]);
    await assertRefused(call("forge", "", requestOf("wrong", { causedBy: "kim" })), 400, "invalid-address");
  });

  test("a page ends early if its inputs are large, and the next one continues there", async () => {
    const keys = [..."abcdef"];
    for (const key of keys) await call("barn", "", requestOf(key, { input: "x".repeat(28_000) }));
    for (const filter of ["", "&to=user:nobody"]) {
      const first = await call("barn", `?limit=100${filter}`);
      const second = await call("barn", `?after=${first.next}${filter}`);
      assert.deepEqual([keysOf(first), keysOf(second), second.next], [keys.slice(0, 5), ["f"], null]);
    }
  });
});
