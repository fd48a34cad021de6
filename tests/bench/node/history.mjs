// The start of a new process with a long history, against one with none.

import { isQuick, reportTurns, reportValue } from "../support/figures.mjs";
import { median } from "../support/load.mjs";
import { Conversation, newNames } from "./agents.mjs";
import { checkMs } from "./floor.mjs";

/** Writing them takes some minutes. */
const POSTS = Number(process.env.CONCLAVE_BENCH_POSTS ?? (isQuick ? 500 : 10_000));
const TURNS = 3;

/** Opens an agent as the only one of a new process. */
async function start(machine, name, store) {
  const member = await machine.member(name, { store });
  const { userCPUTime, systemCPUTime, maxRSS } = await member.run(() => process.resourceUsage());
  await member.close();
  return { seconds: (await member.opened) / 1_000, cpuMs: (userCPUTime + systemCPUTime) / 1_000, mib: maxRSS / 1_024 };
}

export async function history(machine) {
  const conversation = await Conversation.apart(machine, 2);
  await conversation.post(POSTS - 1);
  const [name, agents] = [conversation.names[1], conversation.processes[1]];
  await agents.close([name]);
  await conversation.stop();
  const [newcomer] = newNames(1);
  await start(machine, newcomer);
  const turns = [];
  while (turns.length < TURNS)
    turns.push([checkMs(), await start(machine, newcomer), await start(machine, name, agents.file(name))]);

  const what = `a start with ${POSTS} posts of 2 members`;
  reportValue(what, median(turns.map(([, , long]) => long.seconds)), "s");
  const cpu = turns.map(([check, none, long]) => [check, (long.cpuMs - none.cpuMs) / POSTS]);
  reportTurns(`${what}: each post, over one signature check`, cpu, "ms of CPU", 3);
  const memory = turns.map(([, none, long]) => [none.mib, long.mib]);
  reportTurns(`${what}: peak memory, over a start with none`, memory, "MiB", 1.5);
}
