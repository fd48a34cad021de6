// Measures a well-behaved client's publishes before and during each attack in `tests/support/attacks/`.
//
// An attack module exports `title` and `attack`, and optionally `variables`, `trustedProxies` or `prepare` for its
// deployment, `headers` for the client, and a `victim` that is measured beside the client. Each attack gets a new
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

/** Acts on a fixed schedule, so that a stall counts for every act that it delays. A failure counts as infinite. */
async function latencies(act, milliseconds) {
  const calls = [];
  for (const end = performance.now() + milliseconds; performance.now() < end; await pause(PUBLISH_EVERY_MS)) {
    const start = performance.now();
    calls.push(
      act().then(
        () => performance.now() - start,
        () => Infinity,
      ),
    );
  }
  return (await Promise.all(calls)).sort((one, other) => one - other);
}

async function measure(file, { title, headers, victim: startVictim }, deployment) {
  const attacker = fork(new URL("support/attacker.mjs", import.meta.url), [file, deployment.url, "127.0.0.2"]);
  const reply = () => once(attacker, "message", { signal: AbortSignal.timeout(ATTACKER_REPLIES_MS) });
  let victim;
  try {
    await reply();
    // A real attacker uses another machine's processor.
    os.setPriority(attacker.pid, os.constants.priority.PRIORITY_BELOW_NORMAL);
    const [client, group] = [connect(deployment.url), groupId()];
    let sent = 0;
    const publish = () => client.publish.publish({ envelopes: [groupMessage(group, `post ${sent++}`)] }, { headers });
    victim = await startVictim?.(deployment.url);
    const acts = victim ? [publish, victim.act] : [publish];
    for (const end = performance.now() + WARM_UP_MS; performance.now() < end; ) for (const act of acts) await act();
    const timesOfAll = (milliseconds) => Promise.all(acts.map((act) => latencies(act, milliseconds)));
    const usual = (await timesOfAll(USUAL_MS)).map(median);

    const processes = [deployment.gatewayPid, deployment.runtimes()[0].pid];
    const [cpuBefore, start, finished] = [processes.map(cpuMs), performance.now(), reply()];
    attacker.send("start");
    const attacked = await timesOfAll(ATTACK_MS);
    const [gateway, runtime] = processes.map((pid, at) =>
      Math.round((100 * (cpuMs(pid) - cpuBefore[at])) / (performance.now() - start)),
    );
    attacker.send("stop");
    const [counts] = await finished;

    const achieved = Object.entries(counts)
      .filter(([, count]) => count !== 0)
      .map(([name, count]) => `${name} ${count}`)
      .join(", ");
    for (const [at, times] of attacked.entries()) {
      const p95 = `p95 ${times[Math.floor(times.length * 0.95)].toFixed(0)} ms`;
      const what =
        at === 0
          ? `${title} (${achieved}; CPU: gateway ${gateway}%, runtime ${runtime}%; ${p95})`
          : `${title}: the victim (${p95})`;
      // One failure misses the goal.
      const ratio = times.includes(Infinity) ? Infinity : median(times) / usual[at];
      report({ ...MEASURES.latency, what, floor: usual[at], backend: median(times), ratio, goal: 2 });
    }
  } finally {
    victim?.leave?.();
    attacker.kill();
  }
}

const wanted = process.argv.slice(2).filter((word) => !word.startsWith("--"));
for (const name of fs.readdirSync(FOLDER).sort()) {
  if (wanted.length > 0 && !wanted.some((word) => name.startsWith(word))) continue;
  const file = new URL(name, FOLDER).href;
  const module = await import(file);
  const { title, attack, variables, trustedProxies, prepare } = module;
  if (title === undefined || attack === undefined) continue;
  const prepared = await prepare?.();
  const deployment = await Deployment.start({ variables: { ...variables, ...prepared?.variables }, trustedProxies });
  try {
    await measure(file, module, deployment);
  } finally {
    await deployment.stop();
    await prepared?.stop();
  }
}
