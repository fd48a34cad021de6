// Measures how long `<Chat>` takes to store a post's files, how long a reader's page takes to fetch them, and the
// longest task of either page meanwhile.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { waitUntilQuiet } from "../../support/counting/quiet.mjs";
import { temporaryFolder } from "../../support/deployment.mjs";
import { join, LOCATED } from "../../support/located_pictures.mjs";
import { until } from "../../support/until.mjs";
import { loginToken } from "../../support/users.mjs";
import { isQuick, reportValue } from "../support/figures.mjs";
import { ReadersBrowser } from "./readers_browser.mjs";

const GOAL_MS = 100;
/** The most files that the chat attaches to one post. */
const FILES_PER_POST = 20;
const PHOTOS = isQuick ? 10 : 50;
const WAIT_MS = 300_000;

/** Returns a photo of 2.5 MB with a position. Random bytes follow the picture, so that a browser can still draw it. */
const photo = () => join(LOCATED.jpeg, Buffer.from(randomBytes(2_500_000).map((byte) => Math.min(byte, 0xfe))));

const CASES = {
  "a file of 25 MiB": () => [["large.bin", randomBytes(25 << 20)]],
  [`${PHOTOS} photos of 2.5 MB`]: () => Array.from({ length: PHOTOS }, (_, index) => [`${index}.jpg`, photo()]),
};

/** Sends the files at `paths` in as few posts as possible. Returns the time from each Send until its post is stored. */
async function store({ page }, paths) {
  let ms = 0;
  for (let start = 0; start < paths.length; start += FILES_PER_POST) {
    await page.locator("[type=file]").setInputFiles(paths.slice(start, start + FILES_PER_POST));
    await waitUntilQuiet();
    ms += await page.evaluate(() => window.app.timeSend());
  }
  return ms;
}

async function reportLongestTask(tab, what) {
  await waitUntilQuiet();
  const longest = Math.max(0, ...(await tab.call("takeLongTasks")));
  reportValue(`the longest task while ${what}; 0 if none takes 50 ms`, longest, "ms", GOAL_MS);
}

export async function measureFiles(machine) {
  await using browser = await ReadersBrowser.launch(machine.url);
  const folder = temporaryFolder();
  using _ = { [Symbol.dispose]: () => folder.remove() };
  for (const [index, [what, create]] of Object.entries(CASES).entries()) {
    const paths = create().map(([name, bytes]) => {
      fs.writeFileSync(path.join(folder.path, name), bytes);
      return path.join(folder.path, name);
    });
    await using sender = await browser.newTab();
    await using reader = await browser.newTab();
    const appOf = async (user) => ({ page: "chat", token: await loginToken(`${user}-${index}`) });
    const open = async (tab, user, other) => {
      await tab.load(await appOf(user));
      if (other) await until("the conversation", () => tab.call("select", other));
      return tab.call("address");
    };
    const from = await open(sender, "sender");
    const to = await open(reader, "reader");
    await sender.call("begin", to);
    await until("the conversation", () => reader.call("select", from));
    await reader.call("accept", from);
    await until("the first post", () => reader.call("hasRead", "Hello"));
    await reader.call("close");

    await open(sender, "sender", to);
    await until("the first post", async () => (await sender.call("posts")) === 1);
    await sender.call("takeLongTasks");
    reportValue(`from Send until ${what} can no longer be lost`, Math.round(await store(sender, paths)), "ms");
    await until("the uploads", async () => (await sender.call("files")).unsent === 0, WAIT_MS);
    await reportLongestTask(sender, `the chat stores and uploads ${what}`);

    await open(reader, "reader", from);
    await reader.call("takeLongTasks");
    const start = performance.now();
    await until("the downloads", async () => (await reader.call("files")).saved === paths.length, WAIT_MS);
    reportValue(`until the reader's page has saved ${what}`, Math.round(performance.now() - start), "ms");
    await reportLongestTask(reader, `the chat fetches ${what}`);
  }
}
