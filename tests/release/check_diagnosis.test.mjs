// Tests the rules that `conclave check` uses to diagnose a fault. The sample responses have the same format as real
// ones from Cloudflare and the backend.

import assert from "node:assert/strict";
import { test } from "node:test";
import { diagnose } from "../../apps/cli/check/diagnosis.mjs";

const http = (status, text = "", headers = {}) => ({ status, text, headers });
const grpc = (status, text) => http(200, text, { "grpc-status": String(status) });
const failed = (step, code, responses = [], more = {}) =>
  diagnose({ step, responses, error: { code, text: "it failed" }, hasLogin: false, ...more });
const passed = (responses) => diagnose({ step: "publish", responses, hasLogin: false });

test("diagnose() identifies a known fault from a single response, even if a retry succeeded", () => {
  for (const [fault, answer] of [
    ["challenge", http(403, "<title>Just a moment...</title>", { "cf-mitigated": "challenge" })],
    ["cpu-limit", http(503, "error code: 1102")],
    ["cpu-limit", http(503, '<span class="cf-error-code">1102</span>')],
    ["cpu-limit", grpc(14, "Durable Object exceeded its CPU time limit and was reset.")],
    ["daily-limit", http(429, "<h1>Error 1027</h1>")],
    ["daily-limit", grpc(14, "storage failed: Exceeded allowed rows written in Durable Objects free tier.")],
    ["rate-limit", http(429, '{"status":429,"error_code":1015}')],
    ["blocked", http(403, "error code: 1010")],
    ["blocked", http(403, "<h1>Sorry, you have been blocked</h1>")],
    ["access", http(302, "", { location: "https://team.cloudflareaccess.com/cdn-cgi/access/login/app" })],
    ["no-worker", http(404, "error code: 1042")],
    ["exception", http(500, "error code: 1101")],
    ["missing-bucket", http(503, "put: The specified bucket does not exist. (10006)")],
    ["missing-bucket", grpc(14, "old envelopes or files are in a bucket that is no longer bound as ConclaveArchive")],
    ["not-open", grpc(14, "CONCLAVE_ALLOW_ANONYMOUS: credentials are off on a public address, so nothing is served.")],
    ["invalid-variable", grpc(14, "the deployment's configuration cannot be used")],
  ]) {
    assert.equal(failed("reach", "late", [http(502), answer]).fault, fault);
    assert.equal(passed([answer]).fault, fault);
  }
});

test("diagnose() reports no fault for a successful step with only unrecognised error responses", () => {
  assert.equal(passed([]), undefined);
  assert.equal(passed([grpc(5, "no such name"), http(502), http(500, "error code: 11020")]), undefined);
});

test("a rejected login is diagnosed as missing or wrong depending on whether one was sent", () => {
  for (const answer of [grpc(16, "no"), grpc(7, "no"), http(401)]) {
    assert.equal(failed("publish", "unauthenticated", [answer]).fault, "no-login");
    assert.equal(failed("publish", "unauthenticated", [answer], { hasLogin: true }).fault, "wrong-login");
  }
});

test("a non-backend page is diagnosed as `wrong-prefix`, and no response as `unreachable`", () => {
  for (const status of [200, 404, 405]) assert.equal(failed("reach", "refused", [http(status)]).fault, "wrong-prefix");
  const otherUrl = "https://app.example/conclave";
  assert.ok(failed("reach", "refused", [grpc(12, "no such method")], { otherUrl }).advice.includes(otherUrl));
  assert.equal(failed("reach", "refused").fault, "unreachable");
  assert.equal(failed("reach", "refused", [http(502)]).fault, "unknown");
});

test("a failure without a response is diagnosed from its step and error code", () => {
  for (const [step, code, fault] of [
    ["stream", "late", "buffered-stream"],
    ["stream", "cut", "stream-cut"],
    ["socket", "unopened", "no-socket"],
    ["socket", "cut", "stream-cut"],
    ["agent", "agent-fails", "agent-fails"],
    ["agent", "agent-unreachable", "agent-unreachable"],
    ["webhook", "late", "agent-asleep"],
    ["webhook", "unknown-agent", "unknown-agent"],
    ["webhook", "invalid-file", "unknown"],
    ["post", "late", "unknown"],
  ])
    assert.equal(failed(step, code).fault, fault, `${step} ${code}`);
  assert.equal(failed("stream", "late", [http(502)]).fault, "unknown");
});

test("the advice for a CPU limit error is to set `cpu_ms` to the maximum", () => {
  const { advice } = passed([http(503, "error code: 1102")]);
  assert.match(advice, /set `"limits": \{ "cpu_ms": 300000 \}`/);
  assert.doesNotMatch(advice, /remove/);
});

test("a diagnosis shows the status, Cloudflare error code and ray id, but not the page content", () => {
  const page = http(429, "<h1>Error 1015</h1> Your IP: 192.0.2.7", { "cf-ray": "8f2b-AMS" });
  assert.equal(passed([page]).seen, "HTTP 429, Cloudflare error 1015, ray 8f2b-AMS");
  assert.equal(failed("post", "late", [http(500, "Hello, Dana")]).seen, "it failed; HTTP 500");
  assert.equal(failed("post", "late", [grpc(13, "a bug")]).seen, "it failed; gRPC status 13, a bug");
});
