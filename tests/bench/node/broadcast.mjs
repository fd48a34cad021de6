// Measures an author's CPU time for sending a post to many contacts at once. The contacts share one process, so they
// respond slowly.

import { checkValue, isQuick, reportTurns } from "../support/figures.mjs";
import { Agents, measureCpuMs, newNames } from "./agents.mjs";

const CONTACTS = isQuick ? 40 : 200;
/** The number of contacts in the baseline, which sends to one contact at a time. */
const SAMPLE = 30;
const TURNS = isQuick ? 1 : 3;

export async function measureBroadcast(machine) {
  const [name, ...contacts] = newNames(1 + CONTACTS);
  const [author] = await Promise.all([Agents.start(machine, [name]), Agents.start(machine, contacts)]);
  const addresses = contacts.map((contact) => `agent:${contact}`);
  let pending = 0;
  const cpuMsOfPost = async (to, inFlight) =>
    (await measureCpuMs([author], async () => (pending += await author.post(name, to, inFlight)))) / to.length;
  // Send one unmeasured post to each contact, because the first post of a conversation costs more than later ones.
  await author.post(name, addresses, 4);
  const turns = [];
  while (turns.length < TURNS)
    turns.push([await cpuMsOfPost(addresses.slice(0, SAMPLE), 1), await cpuMsOfPost(addresses, CONTACTS)]);
  reportTurns(
    `a post when sending to ${CONTACTS} contacts at once (baseline: sending to one at a time)`,
    turns,
    "ms of CPU",
    1.2,
  );
  // A send fails with `delivery-pending` when it times out, so this count depends on the machine's speed and has no
  // budget.
  checkValue("sends to many contacts that end with `delivery-pending`", pending, "sends", 0);
}
