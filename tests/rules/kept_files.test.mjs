// @ts-nocheck
// Tests which files a device fetches, keeps and deletes (decision 0064). It uses the `World` of the year-long
// simulation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { FileStore } from "../../web-client/ts/files/file_store.ts";
import {
  AUTHOR_BYTES_MAX,
  DOWNLOADED_BYTES_MAX,
  FILE_CHARGE_MIN,
  hasRoomFor,
} from "../../web-client/ts/files/rules/file_records.ts";
import { FILE_BYTES_MAX } from "../../web-client/ts/rules/content/field_validators.ts";
import { SimulatedDisk } from "../support/year/files.mjs";
import { DAY, MINUTE } from "../support/year/scheduler.mjs";
import { pdf, twoMembers } from "../support/year/two_members.mjs";

const unsavedIn = ({ view }) => Object.values(view.get().unsavedFiles);
const keptBy = async ({ engine }) => (await engine.disk.digests()).length;

/** Returns the parts of `count` files that claim to have this size, and that nobody has uploaded. */
const claims = (count, size, from = 0) =>
  Array.from({ length: count }, (_, index) => {
    const digest = String(from + index).padStart(64, "0");
    const value = {
      conclave: "file",
      name: "a",
      type: "text/plain",
      size,
      sha256: digest,
      digest,
      key: "A".repeat(43),
    };
    return { type: "data", value };
  });

test("a page fetches a member's file on arrival, so it opens after the deployment has deleted it", async () => {
  const { ann, ben, bucket, done } = await twoMembers();
  await ben.send("the contract", { files: [pdf("contract.pdf")] });
  bucket.stored.clear();
  for (const tab of [await ann.reload(), ben]) {
    assert.equal(await (await done(tab.endpoint.download(tab.rows()[0].files[0]))).text(), "%PDF contract.pdf");
    assert.deepEqual(unsavedIn(tab), []);
  }
  assert.equal(bucket.downloads.length, 1);
});

for (const place of ["program", "service-worker"])
  test(`a ${place} fetches nothing, and the next page fetches what it has certified`, async () => {
    const { ann, ben, bucket } = await twoMembers({ place: "program" });
    const tab = await ann.reload({ place });
    await ben.send("", { files: [pdf("a.pdf")] });
    assert.deepEqual([bucket.downloads, unsavedIn(tab)], [[], ["unsaved"]]);
    const page = await tab.reload({ place: "page" });
    assert.deepEqual([await keptBy(page), unsavedIn(page)], [1, []]);
  });

test("a file that the deployment has deleted is reported as gone, and is not asked for again", async () => {
  const { ann, ben, bucket } = await twoMembers({ place: "program" });
  await ben.send("", { files: [pdf("a.pdf")] });
  bucket.stored.clear();
  const page = await (await ann.reload({ place: "page" })).reload();
  assert.deepEqual([unsavedIn(page), bucket.downloads.length], [["gone"], 1]);
});

test("a file that does not match its digest is not kept, and is fetched at most three times", async () => {
  const { ann, ben, bucket } = await twoMembers({ place: "program" });
  await ben.send("", { files: [pdf("a.pdf")] });
  for (const [digest, sealed] of bucket.stored) bucket.stored.set(digest, sealed.toReversed());
  let page = ann;
  for (let visits = 0; visits < 5; visits++) page = await page.reload({ place: "page" });
  assert.deepEqual([await keptBy(page), unsavedIn(page), bucket.downloads.length], [0, ["unsaved"], 3]);
});

test("a fetch that has failed is repeated", async () => {
  const { ann, ben, pass } = await twoMembers();
  ann.engine.disk.isFull = true;
  await ben.send("", { files: [pdf("a.pdf")] });
  assert.deepEqual([ann.rows()[0].status, unsavedIn(ann)], ["certified", ["unsaved"]]);
  ann.engine.disk.isFull = false;
  await pass(10 * MINUTE);
  assert.deepEqual([await keptBy(ann), unsavedIn(ann)], [1, []]);
});

for (const [how, welcome] of [
  ["accepts", ({ view }) => view.accept()],
  ["replies", ({ view }) => view.send("hello")],
])
  test(`a stranger's file is not fetched until the user ${how}`, async () => {
    const { ann, ben, bucket, done } = await twoMembers({ hasStarted: false });
    await ben.send("", { files: [pdf("a.pdf")] });
    assert.deepEqual([bucket.downloads, unsavedIn(ann)], [[], ["unsaved"]]);
    await done(welcome(ann));
    assert.equal(await keptBy(ann), 1);
  });

test("nothing is fetched from a blocked member", async () => {
  const { ann, ben, bucket, done } = await twoMembers({ place: "program" });
  await ben.send("", { files: [pdf("a.pdf")] });
  await done(ann.view.block());
  await ann.reload({ place: "page" });
  assert.deepEqual(bucket.downloads, []);
});

test("nothing is fetched from a retired device", async () => {
  const { world, ann, ben, bucket, pass } = await twoMembers({ place: "program", user: "user:ann" });
  ben.process.crash();
  await ann.send("", { files: [pdf("a.pdf")] });
  world.registry.retire(ann.engine.address);
  await pass(10 * MINUTE);
  const page = await ben.reload({ place: "page" });
  assert.deepEqual([page.rows().map(({ isRetired }) => isRetired), bucket.downloads], [[true], []]);
});

test("a member who attaches without end is charged the declared sizes, and cannot pause the conversation", async () => {
  const { ann, ben, bucket } = await twoMembers();
  await ben.send(claims(8, FILE_BYTES_MAX));
  const page = await ann.reload();
  await ben.send(claims(8, FILE_BYTES_MAX, 8));
  // Ben's own page asks for the same files, within the same budget.
  assert.equal(new Set(bucket.downloads).size, Math.floor(AUTHOR_BYTES_MAX / FILE_BYTES_MAX));
  assert.deepEqual(Object.keys(Object.groupBy(unsavedIn(page), String)).sort(), ["gone", "unsaved"]);
  await page.send("still here", { files: [pdf("a.pdf")] });
  assert.equal(ben.states().at(-1), "still here: certified");
});

test("empty files use up the budget too", async () => {
  const { ann, ben, pass } = await twoMembers();
  const nearlyAll = AUTHOR_BYTES_MAX - 2 * FILE_CHARGE_MIN;
  await ben.send(claims(16, nearlyAll / 16));
  await ben.send(claims(5, 0, 16));
  await pass(MINUTE);
  assert.equal(unsavedIn(ann).filter((state) => state === "unsaved").length, 3);
});

test("under Save-Data, only small files are fetched", async (t) => {
  const { ann, ben } = await twoMembers();
  navigator.connection = { saveData: true };
  t.after(() => delete navigator.connection);
  await ben.send("", { files: [pdf("small.pdf"), pdf("large.pdf", new Uint8Array(1 << 20))] });
  assert.deepEqual(ann.view.get().unsavedFiles, { [ann.rows()[0].files[1].digest]: "unsaved" });
});

test("downloads stop at half of the storage, and leave the rest to Send", async () => {
  const { ann, ben, done } = await twoMembers();
  ann.engine.disk.quota = 5_000;
  const bytes = new Uint8Array(1_000);
  for (const name of "abc") await ben.send("", { files: [pdf(name, bytes)] });
  assert.equal((await done(ann.endpoint.download(ann.rows()[2].files[0]))).size, 1_000);
  assert.deepEqual([await keptBy(ann), unsavedIn(ann)], [2, ["unsaved"]]);
  await ann.send("mine", { files: [pdf("d", bytes)] });
  assert.deepEqual([await keptBy(ann), ann.states().at(-1)], [3, "mine: certified"]);
});

test("downloads stop at 2 GiB, and count what else the origin stores", () => {
  const unknown = { usage: null, quota: null };
  assert.deepEqual(
    [1, 2].map((length) => hasRoomFor(length, DOWNLOADED_BYTES_MAX - 1, unknown)),
    [true, false],
  );
  assert.deepEqual(
    [1, 2].map((length) => hasRoomFor(length, 0, { usage: 49, quota: 100 })),
    [true, false],
  );
});

test("removed files are not fetched again, but can be downloaded, and later ones are fetched", async () => {
  const { ann, ben, done } = await twoMembers();
  await ben.send("", { files: [pdf("a.pdf")] });
  await ann.send("", { files: [pdf("b.pdf")] });
  const { files } = ann.rows()[0];
  for (const some of [files, files[0]]) await assert.rejects(ann.view.removeFiles(some), { code: "invalid-options" });
  await done(ann.view.removeFiles());
  const page = await ann.reload();
  assert.deepEqual([await keptBy(page), unsavedIn(page)], [0, ["unsaved", "unsaved"]]);
  await done(page.endpoint.download(page.rows()[0].files[0]));
  await ben.send("", { files: [pdf("c.pdf")] });
  assert.deepEqual([await keptBy(page), unsavedIn(page)], [2, ["unsaved"]]);
});

test("removing files includes those of posts that an earlier release certified", async () => {
  const { ann, ben, done } = await twoMembers({ place: "program" });
  await ben.send("", { files: [pdf("a.pdf")] });
  const { database } = ann.engine;
  const citations = ["files-by-post", "files-by-digest"].map((scope) => ["local", "below", [scope], 9]);
  await database.transact(true, [], citations, (found) => found.flat().map(([key]) => ["local", key]));
  await done(ann.endpoint.download(ann.rows()[0].files[0]));
  assert.equal(await keptBy(ann), 1);
  await done(ann.view.removeFiles());
  assert.equal(await keptBy(ann), 0);
});

test("a download in progress stores nothing once its conversation is forgotten", async () => {
  const { world, ann, ben, bucket, pass, done } = await twoMembers();
  bucket.onDownload = () => world.time.sleep(MINUTE);
  await ben.send("", { files: [..."abcde"].map((name) => pdf(name)) });
  await done(ann.endpoint.forget("agent:ben"));
  await pass(10 * MINUTE);
  assert.deepEqual([bucket.downloads.length, await keptBy(ann)], [2, 0]);
});

test("a picture on screen is not saved again after its file was removed", async () => {
  const { ann, ben, done } = await twoMembers();
  await ben.send("", { files: [pdf("a.jpg")] });
  await done(ann.view.removeFiles());
  const [{ author, hash, files }] = ann.rows();
  await done(ann.internals.client.call("fetchFile", ["agent:ben", author, hash, files[0].digest, files[0].size]));
  assert.equal(await keptBy(ann), 0);
});

test("a file goes with its last reference", async () => {
  const { world, ann, ben, openTab, done } = await twoMembers();
  await ben.send("", { files: [pdf("forwarded.pdf"), pdf("other.pdf")] });
  const shop = openTab(ann.engine, world.shop.engine);
  await shop.send([ann.rows()[0].content[0]]);
  await done(ann.endpoint.forget("agent:ben"));
  assert.deepEqual(await ann.engine.disk.digests(), [shop.view.get().rows[0].files[0].digest]);
  await done(shop.view.removeFiles());
  assert.equal(await keptBy(ann), 0);
});

test("the file of a Send that crashed is deleted after a day, and that of a waiting post never", async (t) => {
  const { world, ann, pass, done } = await twoMembers();
  t.mock.method(Date, "now", () => world.time.now);
  await ann.send("sent", { files: [pdf("sent.pdf")] });
  ann.engine.setNetwork(false);
  await ann.send("waiting", { files: [pdf("waiting.pdf")] });
  await done(ann.internals.files.storeForOutbox(pdf("crashed.pdf")));
  const page = await ann.reload();
  assert.equal(await keptBy(page), 3);
  await pass(DAY);
  assert.equal(await keptBy(await page.reload()), 2);
});

test("the files that 0.9.0 had cached are kept, and count against the room for downloads", async () => {
  const disk = new SimulatedDisk();
  const old = await disk.host().upgrade("store files", 1, ["files"]);
  const file = { digest: "0".repeat(64), length: (1 << 20) + 3 };
  await old.transact(true, ["files"], [], () => [
    ["files", ["index"], Buffer.from(JSON.stringify([[file.digest, file.length, "pictures"]]))],
    ["files", [file.digest, 0], new Uint8Array(1 << 20)],
    ["files", [file.digest, 1], Uint8Array.of(1, 2, 3)],
  ]);
  const files = new FileStore(disk.host(), "store", new AbortController().signal);
  assert.deepEqual([...(await files.read(file)).subarray(-4)], [0, 1, 2, 3]);
  assert.deepEqual(await files.records(), [{ ...file, state: "inherited" }]);
  disk.quota = 2 * file.length;
  assert.deepEqual([await files.hasRoomFor(0), await files.hasRoomFor(1)], [true, false]);
});
