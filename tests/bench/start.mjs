// `cargo xtask bench start`: how long a newcomer with only Node waits for the commands of the quick start.

import fs from "node:fs";
import { archiveName } from "../../apps/cli/init/release_folder.mjs";
import { RELEASE, UserMachine, finished, pressCtrlC, serving } from "../support/release.mjs";
import { isQuick, reportValue } from "./support/figures.mjs";
import { median } from "./support/load.mjs";

const START_GOAL_SECONDS = 10;
const RESTARTS = isQuick ? 1 : 5;

const user = new UserMachine();

async function seconds(work) {
  const begin = performance.now();
  await work();
  return (performance.now() - begin) / 1000;
}

async function timeStart() {
  const dev = user.shell("cd my-app; npm run dev -- --port 0");
  const time = await seconds(async () => (await fetch(`${await serving(dev)}/api/me`)).text());
  await pressCtrlC(dev);
  return time;
}

try {
  fs.cpSync(RELEASE, user.file("packages"), { recursive: true });
  const archive = `./packages/${archiveName("conclave")}`;
  reportValue(
    "the package `conclave`, without its dependencies",
    fs.statSync(user.file(archive)).size / 2 ** 20,
    "MiB",
  );
  reportValue(
    "`init`, with an empty npm cache",
    await seconds(() => finished(user.install(`npx ${archive} init my-app`))),
    "s",
  );
  reportValue("`npm run dev`, the first time", await timeStart(), "s", START_GOAL_SECONDS);
  const later = [];
  while (later.length < RESTARTS) later.push(await timeStart());
  reportValue("`npm run dev`, later", median(later), "s", START_GOAL_SECONDS);
} finally {
  await user.stop();
}
