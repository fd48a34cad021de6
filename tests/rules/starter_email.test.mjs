// Tests how the starter app turns email addresses, as people type them, into user ids.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseRecipients } from "../../apps/cli/init/templates/chat/src/recipients.ts";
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

const OWN = "ann@a.org";

test("a list of people can use any common separator, and repeat someone or include the user", () => {
  for (const text of [
    "ben@b.org,cem@c.org",
    " ben@b.org ;  cem@c.org; ",
    "ben@b.org cem@c.org",
    "ben@b.org\tcem@c.org\n",
    "ben@b.org，cem@c.org",
    "ben@b.org, and cem@c.org.",
    "Ben@B.org, ANN@a.org, cem@c.org,, ben@b.org",
    'Ben van Dam <ben@b.org>; "Çelik, Cem" <cem@c.org>',
    "ben@b.org Cem<cem@c.org>",
    "ben@b.org <ben@b.org>, <cem@c.org>.",
  ])
    assert.deepEqual(parseRecipients(text, OWN), ["ben@b.org", "cem@c.org"], text);
});

test("a list is rejected with its first mistake, so that nobody is left out silently", () => {
  for (const [text, message] of [
    ["ben@b.org, cem", /“cem” is not an email address/],
    ["ben cem@c.org", /“ben” is not/],
    ["ben, Cem <cem@c.org>", /“ben” is not/],
    ["ben@b.orgcem@c.org", /“ben@b.orgcem@c.org” is not/],
    ["Ben <ben>, cem@c.org", /is not an email address/],
    ["Ben <ben> Cem <cem@c.org>", /is not an email address/],
    [" ,; ", /Enter one or more email addresses/],
    ["Ann@a.org, ann@a.org", /your own address/],
  ])
    assert.throws(() => parseRecipients(text, OWN), message, text);
});
