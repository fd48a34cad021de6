// Which files the chat downloads without a click.

import assert from "node:assert/strict";
import { test } from "node:test";
import { autoDownloads } from "./pictures.ts";

const BEN = { agent: "agent:ben", standing: "known" };

/** By default, Ben is known and has sent a small picture. */
function isDownloaded({ file, row, view, contacts = [BEN] }) {
  const part = { kind: "file", file: { name: "a", type: "image/png", size: 100, ...file } };
  const rows = [{ author: BEN.agent, mine: false, isRetired: false, parts: [part], ...row }];
  return autoDownloads({ rows, isBlocked: false, ...view }, contacts).has(part.file);
}

test("the pictures of a known member and her own are downloaded", () => {
  for (const facts of [
    {},
    { file: { name: "a.JPG", type: "application/octet-stream" } },
    { row: { mine: true }, contacts: [] },
  ])
    assert.ok(isDownloaded(facts), JSON.stringify(facts));
});

test("nothing is downloaded for a stranger, a blocked member or a retired device", () => {
  for (const facts of [
    { contacts: [] },
    { contacts: [{ ...BEN, standing: "blocked" }] },
    { row: { author: "agent:eve" } },
    { row: { isRetired: true } },
    { view: { invitation: { from: "agent:eve" } } },
    { view: { isBlocked: true } },
  ])
    assert.ok(!isDownloaded(facts), JSON.stringify(facts));
});

test("no other file is downloaded, nor a picture that is too large", () => {
  for (const file of [{ type: "image/svg+xml" }, { name: "a.png.pdf", type: "application/pdf" }, { size: 17 << 20 }])
    assert.ok(!isDownloaded({ file }), JSON.stringify(file));
});
