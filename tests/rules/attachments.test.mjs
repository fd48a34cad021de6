// @ts-nocheck
// Tests how a view and the chat's draft remove the location from a post's pictures. It uses the `World` of the
// year-long simulation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DraftStore } from "../../web-client/ts/react/chat/composer/draft_store.ts";
import { FILE_BYTES_MAX } from "../../web-client/ts/rules/content/field_validators.ts";
import { hasPosition, LOCATED, UNCLEANABLE, VIDEO } from "../support/located_pictures.mjs";
import { PICTURES } from "../support/pictures.mjs";
import { pdf, twoMembers } from "../support/year/two_members.mjs";

const photo = () => new File([LOCATED.jpeg], "photo.jpg", { type: "image/jpeg" });
const video = () => new File([VIDEO], "clip.mov");

const bytesOf = async (file) => Buffer.from(await file.arrayBuffer());

/** Returns Ann's tab. `send` resolves with the bytes of each file that her last post has. */
async function annsView() {
  const { ann, done } = await twoMembers();
  const lastFiles = () =>
    done(
      Promise.all(
        ann
          .rows()
          .at(-1)
          .files.map((file) => ann.endpoint.download(file).then(bytesOf)),
      ),
    );
  return { ann, done, lastFiles, send: (files, location) => ann.send("", { files, location }).then(lastFiles) };
}

test("a photo that is sent offline is stored without its location", async () => {
  const { ann, send } = await annsView();
  ann.engine.setNetwork(false);
  assert.deepEqual((await send([photo()])).map(hasPosition), [false]);
});

test("a view removes the location from pictures, whatever their names and types, which it keeps", async () => {
  const { ann, send } = await annsView();
  const files = Object.entries(LOCATED).map(([name, bytes]) => new File([bytes], name, { type: "text/plain" }));
  assert.deepEqual((await send(files)).map(hasPosition), Array(5).fill(false));
  const labels = ({ name, type }) => [name, type];
  assert.deepEqual(ann.rows()[0].files.map(labels), files.map(labels));
});

test("a document and a picture without a location are sent unchanged, and an oversized file is rejected", async () => {
  const { send } = await annsView();
  const files = [pdf("a.jpg"), new File([PICTURES.png], "b.png")];
  assert.deepEqual(await send(files), await Promise.all(files.map(bytesOf)));
  await assert.rejects(send([new File([VIDEO, new Uint8Array(FILE_BYTES_MAX)], "huge.mov")]), { code: "too-large" });
});

test("a video or a picture that cannot be cleaned is sent only if the caller says so", async () => {
  const { ann, send } = await annsView();
  const damaged = new File([LOCATED.jpeg.subarray(0, 40)], "cut.jpg");
  const files = [photo(), video(), new File([UNCLEANABLE], "scan.tif"), damaged];
  await assert.rejects(send(files), { code: "location-not-removed", cause: files.slice(1) });
  assert.deepEqual([ann.rows(), await ann.engine.disk.digests()], [[], []]);
  const [cleaned, ...others] = await send(files, "remove-if-possible");
  assert.deepEqual([hasPosition(cleaned), others], [false, await Promise.all(files.slice(1).map(bytesOf))]);
});

test('`location: "keep"` sends every file unchanged, and an unknown choice is rejected', async () => {
  const { send } = await annsView();
  const files = [photo(), video()];
  await assert.rejects(send(files, true), { code: "invalid-options" });
  assert.deepEqual(await send(files, "keep"), await Promise.all(files.map(bytesOf)));
});

test("the chat's choice to keep the location applies only to the files for which it was made", async () => {
  const { ann, done, lastFiles } = await annsView();
  globalThis.addEventListener = globalThis.removeEventListener = () => undefined;
  const store = new DraftStore(ann.view.address, () => true);
  store.syncWith(ann.endpoint);
  async function sendAfter(...edits) {
    for (const edit of edits) store.edit(edit, []);
    store.submit(ann.view.send, []);
    await done(new Promise((resolve) => store.subscribe(() => store.get().isEmpty && resolve())));
    return (await lastFiles()).map(hasPosition);
  }
  const files = [photo(), photo()];
  assert.deepEqual(await sendAfter({ files }, { location: "keep" }, { files: files.slice(1) }), [true]);
  assert.deepEqual(await sendAfter({ files }), [false, false]);
  assert.deepEqual(await sendAfter({ files: files.slice(1) }, { location: "keep" }, { files }), [false, false]);
});

test("a voice note is sent without a question, although its container could hold a video", async () => {
  const { send } = await annsView();
  const webm = Buffer.from("1a45dfa3", "hex");
  const mp4 = Buffer.from("\0\0\0\x14ftypiso5\0\0\0\x01iso5", "latin1");
  const [first, second, mislabelled] = await send([
    new File([webm], "note", { type: "audio/webm;codecs=opus" }),
    new File([mp4], "note", { type: "audio/mp4" }),
    new File([LOCATED.jpeg], "note", { type: "audio/mp4" }),
  ]);
  assert.deepEqual([first, second, hasPosition(mislabelled)], [webm, mp4, false]);
  await assert.rejects(send([new File([webm], "note", { type: "video/webm" })]), { code: "location-not-removed" });
});
