// Which payloads have the form of an approval's statement.

import assert from "node:assert/strict";
import { test } from "node:test";
import { invalidField, parseStatement } from "./statement.ts";
import { ann, ask, decide, NAMED_QUOTE } from "../../../../tests/support/receipts.mjs";

test("a payload's first invalid field is named", () => {
  const request = ask();
  const team = Array.from({ length: 33 }, (_, index) => `user:${100 + index}`);
  for (const [field, { payload }] of [
    [undefined, ask({ to: team.slice(1), need: 6 })],
    ["kind", ask({ kind: "constructor" })],
    ["at", ask({ at: "2026-11-03T09:00:00Z" })],
    ["at", ask({ at: "2026-11-03T24:00:00.000Z" })],
    ["key", ask({ key: "a\nb" })],
    ["to", ask({ to: team })],
    ["to", ask({ to: [ann.by, ann.by] })],
    ["to", ask({ to: ["agent:shop"] })],
    ["to", ask({ to: ["group:ann,ben"] })],
    ["need", ask({ need: 4 })],
    ["need", ask({ to: team.slice(1), need: 7 })],
    ["editable", ask({ editable: {} })],
    ["editable", ask({ editable: { toString: {} } })],
    ["files", ask({ files: [{ ...NAMED_QUOTE, key: "secret" }] })],
    ["edit", decide(ann, request, { edit: {} })],
    ["edit", decide(ann, request, { verdict: "reject", edit: { euros: 1 } })],
  ])
    assert.equal(invalidField(payload), field, JSON.stringify(payload));
  assert.equal(parseStatement(request, "request"), request);
  assert.equal(parseStatement(request, "decision"), undefined);
});
