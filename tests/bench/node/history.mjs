// Measures the startup of a new process whose store has a long history, both normally and with every signature
// verified.

import assert from "node:assert/strict";
import fs from "node:fs";
import { launch } from "../../support/browser.mjs";
import { median } from "../../support/counting/budget.mjs";
import { writeLongHistory } from "../../support/long_history.mjs";
import { checkCount, isQuick, repeatNearGoal, reportTurns, reportValue } from "../support/figures.mjs";
import { newNames } from "./agents.mjs";
import { verifyMs } from "./baseline.mjs";

const POSTS = Number(process.env.CONCLAVE_BENCH_POSTS ?? (isQuick ? 500 : 10_000));
const TURNS = 3;
const PASSPHRASE = "only a benchmark";

/**
 * Opens a single agent in a new process. Returns the time taken to open it, and the process's CPU time and peak memory.
 */
async function start(machine, name, options = {}) {
  const member = await machine.member(name, options);
  const { userCPUTime, systemCPUTime, maxRSS } = await member.run(() => process.resourceUsage());
  await member.close();
  return { seconds: (await member.opened) / 1_000, cpuMs: (userCPUTime + systemCPUTime) / 1_000, mib: maxRSS / 1_024 };
}

/**
 * Creates a store with a long history and returns its path. The rows are written in a browser, and the agent is then
 * transferred to Node.
 */
async function createLongHistoryStore(machine, name) {
  const moved = machine.file("moved");
  const store = machine.file("state/long.db");
  const browser = await launch();
  try {
    const page = await browser.newPage();
    await page.goto(`${machine.url}/favicon.svg`);
    await writeLongHistory(page, name, POSTS);
    const move = async ([own, passphrase]) => {
      const { Endpoint } = await import("/client/index.js");
      const endpoint = await Endpoint.open({ url: location.origin, name: own, storageName: own });
      return (await (await endpoint.transferOut(passphrase)).bytes()).toBase64();
    };
    fs.writeFileSync(moved, await page.evaluate(move, [name, PASSPHRASE]), "base64");
  } finally {
    await browser.close();
  }
  const arrive = async (_, [file, passphrase, options], { Endpoint }) => {
    const endpoint = await Endpoint.transferIn(
      process.getBuiltinModule("node:fs").readFileSync(file),
      passphrase,
      options,
    );
    const [{ posts }] = await endpoint.conversations();
    await endpoint.close();
    return posts;
  };
  const member = await machine.member(newNames(1)[0]);
  assert.equal(await member.run(arrive, [moved, PASSPHRASE, { store }]), POSTS);
  await member.close();
  return store;
}

export async function measureHistory(machine) {
  const [name, newcomer] = newNames(2);
  const store = await createLongHistoryStore(machine, name);
  // Discard each store's first start, because it does one-time work.
  await start(machine, newcomer);
  await start(machine, name, { store });
  await repeatNearGoal(async () => {
    const turns = [];
    while (turns.length < TURNS)
      turns.push({
        signatureMs: verifyMs(),
        empty: await start(machine, newcomer),
        ordinary: await start(machine, name, { store }),
        full: await start(machine, name, { store, verifyAll: true }),
      });

    const what = `a start with ${POSTS.toLocaleString("en")} posts`;
    reportValue(what, median(turns.map(({ ordinary }) => ordinary.seconds)), "s");
    const cpu = turns.map(({ signatureMs, empty, full }) => [signatureMs, (full.cpuMs - empty.cpuMs) / POSTS]);
    reportTurns("a start with `verifyAll`: each stored post (baseline: one signature check)", cpu, "ms of CPU", 3);
    const peakMib = median(turns.map(({ ordinary, full }) => Math.max(ordinary.mib, full.mib)));
    const baseline = median(turns.map(({ empty }) => empty.mib));
    checkCount(`peak memory of ${what} (baseline: a start with none)`, peakMib, "MiB", { baseline, goal: 1.5 });
  });
}
