// Registers many strangers, which invite one agent to more groups than it can keep invitations for.

/** @import { Agent } from "../agents.mjs" */
/** @import { Member } from "../private_topics.mjs" */
import { registerAgent } from "../agents.mjs";
import { makeInvitationSealer, publishAs } from "../private_topics.mjs";

/**
 * Registers `names` new agents, each of which sends `each` valid invitations, all to different groups. Returns the
 * total number of invitations.
 * @param {{ url: string, victim: Member, names: number, each: number }} options
 */
export async function attack({ url, victim, names, each }) {
  /** @type {Agent[]} */
  const strangers = [];
  for (let number = 0; number < names; number += 1)
    strangers.push(await registerAgent(url, `${victim.name}-filler-${number}`));
  const invite = makeInvitationSealer(victim);
  for (const [at, signer] of strangers.entries()) {
    // Treat the group's number as a bit mask that selects its other members from the five strangers after the signer.
    /** @param {number} number */
    const others = (number) =>
      [0, 1, 2, 3, 4].filter((bit) => number & (1 << bit)).map((bit) => strangers[(at + bit + 1) % names]);
    await publishAs(
      url,
      signer,
      Array.from({ length: each }, (_, number) => invite({ signer, members: [victim, signer, ...others(number)] })),
    );
  }
  return names * each;
}
