// Measures how long a view takes to remove the location from a photo that is attached to a post.

import assert from "node:assert/strict";
import { createCipheriv, hash } from "node:crypto";
import { conversation } from "../../../target/client-package/dist/app.js";
import { readFiles } from "../../../target/client-package/dist/node.js";
import { internalsOf } from "../../support/internals.mjs";
import { hasPosition, join, LOCATED, box } from "../../support/located_pictures.mjs";
import { until } from "../../support/until.mjs";
import { App } from "./app.mjs";
import { LINEAR, reportPair, TURNS } from "./rows.mjs";

/** The size of a 12-megapixel photo at 1.7 bits per pixel. Ten times that is just within the limit for a file. */
const USUAL_MB = 2.5;

/** Returns pseudorandom bytes. They stand in for compressed pixels, which the client searches but never decodes. */
const noise = (bytes) => createCipheriv("aes-128-ctr", Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(bytes));

/** Builds a file of each format from its compressed pixels. Each has a position in both its Exif and its XMP. */
const FORMATS = {
  JPEG: (pixels) => join(LOCATED.jpeg.subarray(0, -2), pixels, LOCATED.jpeg.subarray(-2)),
  HEIC: (pixels) => join(LOCATED.heic, box("mdat", pixels)),
};

function cpuMsSince(start) {
  const { user, system } = process.threadCpuUsage(start);
  return (user + system) / 1_000;
}

/** Returns the CPU time of reading a file into memory, hashing it and copying it to a new file. */
async function measureCopy(file) {
  const start = process.threadCpuUsage();
  const bytes = new Uint8Array(await file.arrayBuffer());
  hash("sha256", bytes);
  assert.equal(new File([bytes], file.name).size, file.size);
  return cpuMsSince(start);
}

/** Sends a photo, and returns the CPU time until its encryption starts. Checks the file that the post cites. */
async function measureCleaning(device, file, pixels) {
  const view = conversation(device, "agent:witness");
  await view.load();
  const { files } = internalsOf(device);
  const store = files.storeForOutbox.bind(files);
  let cleaningMs;
  const start = process.threadCpuUsage();
  files.storeForOutbox = (cleaned) => {
    cleaningMs = cpuMsSince(start);
    return store(cleaned);
  };
  const { postId } = await view.send("", { files: [file] });
  delete files.storeForOutbox;
  const findPost = async () =>
    (await device.history("agent:witness", { last: 1 })).entries.find((post) => post.postId === postId);
  const post = await until("the post to be certified", findPost);
  const received = Buffer.from(await (await device.download(readFiles(post.content)[0])).arrayBuffer());
  assert.deepEqual([received.length, hasPosition(received), received.includes(pixels)], [file.size, false, true]);
  return cleaningMs;
}

export async function measurePhotos() {
  await using app = await App.start("witness");
  const device = await app.device("photographer");
  for (const [format, build] of Object.entries(FORMATS)) {
    // A thread's CPU time is rounded to scheduler ticks of a few milliseconds, so small photos are averaged.
    const measure = async (megabytes, count = 1) => {
      const pixels = noise(megabytes * 1e6);
      const file = new File([build(pixels)], "photo");
      let copyMs = 0;
      let cleaningMs = 0;
      for (let done = 0; done < count; done += 1) {
        copyMs += await measureCopy(file);
        cleaningMs += await measureCleaning(device, file, pixels);
      }
      return [copyMs / count, cleaningMs / count];
    };
    // The first photo also loads and compiles the code.
    await measure(USUAL_MB);
    const turns = [];
    while (turns.length < TURNS) turns.push([await measure(USUAL_MB, 10), await measure(10 * USUAL_MB)]);
    const what = (megabytes) => `removing the location from a ${format} of ${megabytes} MB`;
    const copy = "(baseline: copying and hashing it)";
    reportPair(`${what(USUAL_MB)} ${copy}`, turns, ([costs]) => costs, { goal: 2 });
    reportPair(`${what(10 * USUAL_MB)} ${copy}`, turns, ([, costs]) => costs, { goal: 2 });
    const cleaningMs = (turn) => turn.map(([, ms]) => ms);
    reportPair(`${what(10 * USUAL_MB)} (baseline: ${USUAL_MB} MB)`, turns, cleaningMs, { goal: LINEAR });
  }
}
