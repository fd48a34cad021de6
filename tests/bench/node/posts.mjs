// Measures a member's CPU time per post, relative to the cost of the cryptography alone.

import { isQuick, repeatNearGoal, reportTurns } from "../support/figures.mjs";
import { Conversation, measureCpuMs } from "./agents.mjs";
import { postMs } from "./baseline.mjs";

const TURNS = isQuick ? 1 : 5;

export async function measurePosts(machine) {
  for (const [members, warmUp, count, goal] of [
    [2, 300, 40, 3.8],
    [4, 120, 12, 2.6],
    [10, 30, 3, 2.7],
  ]) {
    const conversation = await Conversation.apart(machine, members);
    // Warm up first, because WebAssembly code starts out unoptimised.
    await conversation.post(isQuick ? count : warmUp);
    await repeatNearGoal(async () => {
      const turns = [];
      while (turns.length < TURNS) {
        const cpuMs = await measureCpuMs(conversation.processes, () => conversation.post(count));
        turns.push([postMs(members, count), cpuMs / count / members]);
      }
      reportTurns(
        `a member's work for a post among ${members} (baseline: the bare cryptography)`,
        turns,
        "ms of CPU",
        goal,
      );
    });
    await conversation.stop();
  }
}
