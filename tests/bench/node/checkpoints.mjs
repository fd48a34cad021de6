// Measures what checkpoints add to a post, and how many the Registry can sign.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { registerAgent } from "../../support/agents.mjs";
import { median } from "../../support/counting/budget.mjs";
import * as requests from "../../support/counting/requests.mjs";
import { measureAlternately } from "../support/builds.mjs";
import { preciseCpuMs } from "../support/cpu.mjs";
import { isQuick, report, reportTurns, TURN_MS, TURNS, WARM_UP_MS } from "../support/figures.mjs";
import { LoadGenerator, portAndPid } from "../support/load.mjs";
import { Conversation, conversationAddress, measureCpuMs, newNames } from "./agents.mjs";

/** Longer than the pause between two checkpoints, so that each post gets its own. */
const PAUSE_MS = 1_100;
const PACED_POSTS = isQuick ? 3 : 6;
const BUSY_POSTS = 40;

/** Returns the CPU time per post of a member and of the backend. `rounds` times, `count` posts precede a pause. */
async function measurePosts(conversation, pid, rounds, count) {
  const backendBefore = preciseCpuMs(pid);
  const membersMs = await measureCpuMs(conversation.processes, async () => {
    for (let round = 0; round < rounds; round += 1) {
      await conversation.post(count);
      await sleep(PAUSE_MS);
    }
  });
  const posts = rounds * count;
  return {
    member: membersMs / posts / conversation.names.length,
    backend: (preciseCpuMs(pid) - backendBefore) / posts,
  };
}

async function measureOverhead(machine, members) {
  const { pid } = portAndPid(machine.deployment);
  const sides = [await Conversation.apart(machine, members), await Conversation.apart(machine, members)];
  await Promise.all(sides[0].processes.map((agents) => agents.disableCheckpoints()));
  // Warm up first, because WebAssembly code starts out unoptimised.
  for (const side of sides) await measurePosts(side, pid, isQuick ? 1 : 3, BUSY_POSTS);
  for (const [pace, rounds, count] of [
    ["at a human pace", PACED_POSTS, 1],
    ["in a busy conversation", 1, BUSY_POSTS],
  ]) {
    const turns = await measureAlternately(TURNS, sides, (side) => measurePosts(side, pid, rounds, count));
    for (const [whose, field, goal] of [
      ["a member's", "member", 1.1],
      ["the backend's", "backend", 1.15],
    ]) {
      const what = `${whose} work for a post among ${members} ${pace} (baseline: without checkpoints)`;
      reportTurns(
        what,
        turns.map((turn) => turn.map((costs) => costs[field])),
        "ms of CPU",
        goal,
      );
    }
  }
  const count = ({ names, processes }) => processes[0].countCheckpoints(names[0], conversationAddress(names, names[0]));
  const [without, stored] = await Promise.all(sides.map(count));
  assert.ok(without <= 1 && stored > TURNS * PACED_POSTS, `the sides stored ${without} and ${stored} checkpoints`);
  for (const side of sides) await side.stop();
}

async function measureRegistry(machine, members) {
  const agents = await Promise.all(newNames(members).map((name) => registerAgent(machine.url, name)));
  const request = requests.checkpoint(agents.map(({ id }) => id));
  const options = { inFlight: 16, next: () => request, expect: requests.expectSuccess };
  const load = await LoadGenerator.open({ ...portAndPid(machine.deployment), ...options });
  try {
    await load.run(WARM_UP_MS);
    const rates = [];
    while (rates.length < TURNS) rates.push((await load.run(TURN_MS)).perSecond);
    const what = `checkpoints that the Registry signs for ${members} members`;
    report({ what, conclave: median(rates), unit: "per second", digits: 0 });
  } finally {
    load.close();
  }
}

export async function measureCheckpoints(machine) {
  for (const members of [2, 4, 32]) await measureRegistry(machine, members);
  for (const members of [2, 4]) await measureOverhead(machine, members);
}
