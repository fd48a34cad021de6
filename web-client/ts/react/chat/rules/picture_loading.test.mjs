// Tests which files the chat downloads without a click, and when it redraws a picture.

import assert from "node:assert/strict";
import { test } from "node:test";
import { picturesToAutoDownload, needsRedraw } from "./picture_loading.ts";

const BEN = { agent: "agent:ben", contactStatus: "known" };

/** Returns whether a file is downloaded automatically. By default, it is a small picture from Ben, a known contact. */
function isDownloaded({ file, row, view, contacts = [BEN] }) {
  const part = { kind: "file", file: { name: "a", type: "image/png", size: 100, ...file } };
  const rows = [{ author: BEN.agent, mine: false, isRetired: false, parts: [part], ...row }];
  return picturesToAutoDownload({ rows, isBlocked: false, ...view }, contacts).has(part.file);
}

test("pictures from a known member or from the user are downloaded automatically", () => {
  for (const facts of [
    {},
    { file: { name: "a.JPG", type: "application/octet-stream" } },
    { row: { mine: true }, contacts: [] },
  ])
    assert.ok(isDownloaded(facts), JSON.stringify(facts));
});

test("pictures from a stranger, a blocked member or a retired device are not auto-downloaded", () => {
  for (const facts of [
    { contacts: [] },
    { contacts: [{ ...BEN, contactStatus: "blocked" }] },
    { row: { author: "agent:eve" } },
    { row: { isRetired: true } },
    { view: { invitation: { from: "agent:eve" } } },
    { view: { isBlocked: true } },
  ])
    assert.ok(!isDownloaded(facts), JSON.stringify(facts));
});

test("SVG files, non-images and oversized pictures are not downloaded automatically", () => {
  for (const file of [{ type: "image/svg+xml" }, { name: "a.png.pdf", type: "application/pdf" }, { size: 17 << 20 }])
    assert.ok(!isDownloaded({ file }), JSON.stringify(file));
});

test("a picture is redrawn only if its rendered size would change", () => {
  const size = (width, height) => ({ width, height });
  const drawnFor = size(320, 240);
  for (const [what, canvas, room, expected] of [
    ["a square in a wider frame", size(240, 240), size(500, 240), false],
    ["a square in a narrower frame that still holds it", size(240, 240), size(250, 240), false],
    ["a square in a smaller frame", size(240, 240), size(200, 150), true],
    ["a square on a denser screen", size(240, 240), size(640, 480), true],
    ["a panorama in a wider frame", size(320, 80), size(500, 240), true],
    ["an icon in a larger frame", size(16, 16), size(640, 480), false],
    ["an icon in a frame that is too small for it", size(16, 16), size(12, 9), true],
  ])
    assert.equal(needsRedraw(canvas, drawnFor, room), expected, what);
});
