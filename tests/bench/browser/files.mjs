// Measures how long `<Chat>` takes to store a post's files, how long a reader's page takes to fetch them, and the
// longest task of either page meanwhile.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { waitForPaint } from "../../support/chat_page.mjs";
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

/**
 * Sends the files at `paths` in as few posts as possible. Returns the time from each Send until its post is stored, and
 * the long tasks from each Send until its files are uploaded.
 */
async function send(browser, tab, paths) {
  let ms = 0;
  const tasks = [];
  for (let start = 0; start < paths.length; start += FILES_PER_POST) {
    await tab.page.locator("[type=file]").setInputFiles(paths.slice(start, start + FILES_PER_POST));
    await browser.measure(`sending ${paths.length} files from ${start}`, async () => {
      await tab.call("takeLongTasks");
      ms += await tab.call("timeSend");
      await until("the uploads", async () => (await tab.call("files")).unsent === 0, WAIT_MS);
    });
    tasks.push(...(await takeLongTasks(tab)));
  }
  return { ms, tasks };
}

const takeLongTasks = (tab) => waitUntilQuiet().then(() => tab.call("takeLongTasks"));

function reportLongestTask(tasks, what) {
  reportValue(`the longest task while ${what}; 0 if none takes 50 ms`, Math.max(0, ...tasks), "ms", GOAL_MS);
}

/** Gives the backend the lowest priority. It is not on a user's device, so it must not take the page's cores. */
function deprioritise({ deployment }) {
  for (const { pid } of deployment.runtimes())
    for (const thread of fs.readdirSync(`/proc/${pid}/task`))
      os.setPriority(Number(thread), os.constants.priority.PRIORITY_LOW);
}

export async function measureFiles(machine) {
  deprioritise(machine);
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
    const { ms, tasks } = await send(browser, sender, paths);
    reportValue(`from Send until the chat has stored ${what}`, Math.round(ms), "ms");
    reportLongestTask(tasks, `the chat stores and uploads ${what}`);

    const fetched = await browser.measure(`fetching ${what}`, async () => {
      await open(reader, "reader", from);
      const start = performance.now();
      // Opening a chat has long tasks of its own, with or without files to fetch.
      await until("the rows", async () => (await reader.call("posts")) > Math.ceil(paths.length / FILES_PER_POST));
      await waitForPaint(reader.page);
      await reader.call("takeLongTasks");
      await until("the downloads", async () => (await reader.call("files")).saved === paths.length, WAIT_MS);
      return { ms: performance.now() - start };
    });
    reportValue(`until the reader's page has saved ${what}`, Math.round(fetched.ms), "ms");
    reportLongestTask(await takeLongTasks(reader), `the chat fetches ${what}`);
  }
}
