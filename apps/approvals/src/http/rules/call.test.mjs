// How a call for approvals over HTTP is parsed. agents/http_approvals.test.mjs runs the real route.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAsking, parseForm } from "./body.ts";
import { parseCall, resourceOf } from "./call.ts";

const JSON_TYPE = { "content-type": "application/json" };
const FORM_TYPE = { "content-type": "multipart/form-data; boundary=x" };
const urlOf = (path) => new URL(`https://shop.example/conclave/approvals${path}`);
const call = (method, path, headers) => parseCall(method, urlOf(path), new Headers(headers));
const asking = (json, files = []) => parseAsking({ json: Buffer.from(json), files });

test("other paths are left to the app", () => {
  for (const path of ["x", "/x", "//", "/find/x"]) assert.equal(resourceOf(urlOf(path)), undefined, path);
});

test("a wrong parameter, type or length is refused before the body is read", () => {
  for (const [code, ...given] of [
    ["invalid-options", "GET", "/find?key=a&wait=51"],
    ["invalid-options", "GET", "/find?key=a&wait=-1"],
    ["invalid-options", "GET", "/find?key=a&key=b"],
    ["invalid-options", "GET", "/find?key=a&agent=other"],
    ["invalid-options", "GET", "?status=done"],
    ["invalid-address", "GET", "?to=dana"],
    ["invalid-options", "GET", "?limit=0"],
    ["invalid-options", "GET", "?after=%00"],
    ["invalid-options", "POST", "", { "content-type": "text/plain" }],
    ["invalid-options", "POST", "", { "content-type": "application/json; charset=latin1" }],
    ["invalid-options", "POST", "/withdraw", FORM_TYPE],
    ["too-large", "POST", "", { ...JSON_TYPE, "content-length": "131073" }],
    ["too-large", "POST", "", { ...FORM_TYPE, "content-length": String(9 * 2 ** 20 + 1) }],
    ["unimplemented", "DELETE", ""],
  ])
    assert.throws(() => call(...given), { code }, JSON.stringify(given));
  assert.equal(call("POST", "/", { ...JSON_TYPE, "content-length": "9" }).body.bytesMax, 9);
  assert.equal(call("POST", "", JSON_TYPE).body.bytesMax, 131_072);
});

test("a body that would be signed differently than it was sent is refused", () => {
  const file = new Blob(["a"]);
  for (const [code, json, files] of [
    ["content-invalid", '{"text":"a","text":"b"}'],
    ["content-invalid", '{"input":{"order":1917043659912705281}}'],
    ["content-invalid", '{"input":{"__proto__":1}}'],
    ["invalid-options", Buffer.from('{"text":"\xff"}', "latin1")],
    ["invalid-options", "[]"],
    ["invalid-options", '{"agent":"other"}'],
    ["invalid-options", '{"signal":null}'],
    ["invalid-options", '{"state":"\\ud800"}'],
    ["invalid-options", `{"state":"${"x".repeat(1025)}"}`],
    ["invalid-options", "{}", [file]],
    ["invalid-options", '{"files":[{"name":"a","type":"Text/Plain"}]}', [file]],
    ["invalid-options", '{"files":[{"name":"","type":"text/plain"}]}', [file]],
  ])
    assert.throws(() => asking(json, files), { code }, String(json));
  assert.deepEqual(asking('{"key":"k","need":null,"causedBy":"user:kim","input":{"a":null}}').options, {
    key: "k",
    causedBy: "user:kim",
    input: { a: null },
    files: [],
  });
});

test("a form has one request, and only parts that are still bytes", async () => {
  const json = new Blob(["{}"]);
  for (const parts of [{}, { request: "{}" }, { request: json, file: "text" }, { request: json, other: json }])
    await assert.rejects(parseForm(Object.entries(parts)), { code: "invalid-options" });
  await assert.rejects(parseForm([["request", new Blob([new Uint8Array(131_073)])]]), { code: "too-large" });
});
