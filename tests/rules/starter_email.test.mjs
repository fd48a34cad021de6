// Tests how the starter app turns an email address, as people type it, into a user id.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseEmail } from "../../apps/cli/init/templates/chat/worker/email.ts";

test("every way to type an address gives the same user id", () => {
  for (const [id, ...others] of [
    ["dana@example.org", " Dana@Example.ORG\u00a0"],
    ["o'brien@example.org", "O’Brien@example.org"],
    ["ann+bike@example.org"],
    ["josé@münchen.example", "JOSE\u0301@MÜNCHEN.example"],
    ["अजय@डाटा.भारत"],
  ]) {
    for (const text of [id, ...others]) assert.equal(parseEmail(text), id);
  }
});

test("text that is not one address, or is too long for a user id, is rejected", () => {
  const long = `${"é".repeat(125)}@example.org`;
  for (const text of [
    "",
    "dana",
    "@a.org",
    "a@b@c",
    "a b@c.org",
    "a@b.org, c@d.org",
    "Dana <a@b.org>",
    "a\u202e@b.org",
    long,
  ])
    assert.equal(parseEmail(text), undefined, text);
});
