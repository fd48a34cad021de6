// Measures a well-behaved client's publishes before and during each attack in `tests/support/attacks/`.
//
// An attack module exports `title` and `attack`, and optionally `variables` or `prepare`. Each attack gets a new
// deployment with default limits. Arguments select modules by file name.

import { fork } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { connect } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId, groupMessage } from "../support/envelopes.mjs";
import { cpuMs } from "./support/cpu.mjs";
import { MEASURES, isQuick, report } from "./support/figures.mjs";
import { median } from "./support/load.mjs";

const FOLDER = new URL("../support/attacks/", import.meta.url);
const WARM_UP_MS = 1_000;
const USUAL_MS = 1_000;
const ATTACK_MS = isQuick ? 2_000 : 10_000;
const PUBLISH_EVERY_MS = 25;
const ATTACKER_REPLIES_MS = 60_000;

/** Publishes on a fixed schedule, so that a stall counts for every publish that it delays. A failure counts as infinite. */
async function latencies(publish, milliseconds) {
  const calls = [];
  for (const end = performance.now() + milliseconds; performance.now() < end; await pause(PUBLISH_EVERY_MS)) {
    const start = performance.now();
    calls.push(
      publish().then(
        () => performance.now() - start,
        () => Infinity,
      ),
    );
  }
  return (await Promise.all(calls)).sort((one, other) => one - other);
}

async function measure(file, title, deployment) {
  const attacker = fork(new URL("support/attacker.mjs", import.meta.url), [file, deployment.url, "127.0.0.2"]);
  const reply = () => once(attacker, "message", { signal: AbortSignal.timeout(ATTACKER_REPLIES_MS) });
  try {
    await reply();
    // A real attacker uses another machine's processor.
    os.setPriority(attacker.pid, os.constants.priority.PRIORITY_BELOW_NORMAL);
    const [client, group] = [connect(deployment.url), groupId()];
    let sent = 0;
    const publish = () => client.publish.publish({ envelopes: [groupMessage(group, `post ${sent++}`)] });
    for (const end = performance.now() + WARM_UP_MS; performance.now() < end; ) await publish();
    const usual = median(await latencies(publish, USUAL_MS));

    const processes = [deployment.gatewayPid, deployment.runtimes()[0].pid];
    const [cpuBefore, start, finished] = [processes.map(cpuMs), performance.now(), reply()];
    attacker.send("start");
    const times = await latencies(publish, ATTACK_MS);
    const [gateway, runtime] = processes.map((pid, at) =>
      Math.round((100 * (cpuMs(pid) - cpuBefore[at])) / (performance.now() - start)),
    );
    attacker.send("stop");
    const [counts] = await finished;

    const achieved = Object.entries(counts)
      .filter(([, count]) => count !== 0)
      .map(([name, count]) => `${name} ${count}`)
      .join(", ");
    const p95 = times[Math.floor(times.length * 0.95)].toFixed(0);
    const what = `${title} (${achieved}; CPU: gateway ${gateway}%, runtime ${runtime}%; p95 ${p95} ms)`;
    // One failed publish misses the goal.
    const ratio = times.includes(Infinity) ? Infinity : median(times) / usual;
    report({ ...MEASURES.latency, what, floor: usual, backend: median(times), ratio, goal: 2 });
  } finally {
    attacker.kill();
  }
}

const wanted = process.argv.slice(2).filter((word) => !word.startsWith("--"));
for (const name of fs.readdirSync(FOLDER).sort()) {
  if (wanted.length > 0 && !wanted.some((word) => name.startsWith(word))) continue;
  const file = new URL(name, FOLDER).href;
  const { title, attack, variables, prepare } = await import(file);
  if (title === undefined || attack === undefined) continue;
  const prepared = await prepare?.();
  const deployment = await Deployment.start({ variables: { ...variables, ...prepared?.variables } });
  try {
    await measure(file, title, deployment);
  } finally {
    await deployment.stop();
    await prepared?.stop();
  }
}
