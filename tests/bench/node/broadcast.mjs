// An author's CPU time for one post to many contacts at once. The contacts share one process, so they answer slowly.

import { isQuick, reportTurns, reportValue } from "../support/figures.mjs";
import { Agents, cpuMsOf, newNames } from "./agents.mjs";

const CONTACTS = isQuick ? 40 : 200;
const TURNS = isQuick ? 1 : 3;

export async function broadcast(machine) {
  const [name, ...contacts] = newNames(1 + CONTACTS);
  const [author] = await Promise.all([Agents.start(machine, [name]), Agents.start(machine, contacts)]);
  const addresses = contacts.map((contact) => `agent:${contact}`);
  let pending = 0;
  const round = (inFlight) =>
    cpuMsOf([author], async () => {
      pending += await author.post(name, addresses, inFlight);
    });
  // The first post of a conversation costs more than the later ones.
  await author.post(name, addresses, 4);
  await round(1);
  const turns = [];
  while (turns.length < TURNS) turns.push([(await round(1)) / CONTACTS, (await round(CONTACTS)) / CONTACTS]);
  reportTurns(`a post to each of ${CONTACTS} contacts at once, over one at a time`, turns, "ms of CPU", 1.2);
  reportValue("of these sends, those that ended `delivery-pending`", pending, "sends", 0);
}
