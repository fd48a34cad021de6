// Measures the CPU time per missed post when a member of a group of four comes back online.

import { isQuick, reportTurns } from "../support/figures.mjs";
import { Conversation, measureCpuMs } from "./agents.mjs";

const TURNS = isQuick ? 1 : 3;
const POSTS = 100;
const PRESENT_POSTS = 20;

export async function measureMissedPosts(machine) {
  const conversation = await Conversation.apart(machine, 4);
  const name = conversation.names[3];
  const agents = conversation.processes[3];
  const returnAfter = async (count) => {
    await agents.close([name]);
    await conversation.post(count, 3);
    return measureCpuMs([agents], async () => {
      await agents.open([name]);
      await conversation.reaches(3);
    });
  };
  // Warm up first, because WebAssembly code starts out unoptimised.
  await conversation.post(POSTS / 2);
  const turns = [];
  while (turns.length < TURNS) {
    const presentMs = await measureCpuMs([agents], () => conversation.post(PRESENT_POSTS));
    // Discard one start, because it also verifies the records added since the previous start. The next two starts have
    // no new records to verify, so their startup cost is the same.
    await returnAfter(0);
    const startMs = await returnAfter(0);
    turns.push([presentMs / PRESENT_POSTS, ((await returnAfter(POSTS)) - startMs) / POSTS]);
  }
  reportTurns(
    `catching up on one of ${POSTS} missed posts among 4 members (baseline: receiving it live)`,
    turns,
    "ms of CPU",
    0.3,
  );
}
