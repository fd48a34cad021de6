// Strangers store junk where an agent will read it, to spend what the deployment lets that agent transfer.

/** @import { Agent } from "../agents.mjs" */
/** @import { Envelope } from "../messages.js" */
/** @import { Member } from "../private_topics.mjs" */
import { randomBytes } from "node:crypto";
import { invitationTopic, registerAgent } from "../agents.mjs";
import { groupMessage, welcome } from "../envelopes.mjs";
import { conversationId, inOrder, inviterOf, publishAs, topicKeys } from "../private_topics.mjs";

/** One name's bytes and envelopes stay within the default rates. */
const BYTES_PER_NAME = 24 << 20;
const PUBLISH_BYTES = 1 << 20;

/**
 * Registers agents until `count` of them have a higher id than `lowest`, or a lower one than `highest`.
 * @param {string} url @param {number} count @param {{ lowest?: Pick<Member, "idBytes">, highest?: Member }} bound
 */
export async function registerBeyond(url, count, { lowest, highest }) {
  /** @type {Agent[]} */
  const agents = [];
  while (agents.length < count) {
    const agent = await registerAgent(url, `stranger-${randomBytes(8).toString("hex")}`);
    if (lowest && Buffer.compare(agent.idBytes, lowest.idBytes) < 0) continue;
    if (highest && Buffer.compare(agent.idBytes, highest.idBytes) > 0) continue;
    agents.push(agent);
  }
  return agents;
}

/**
 * Publishes `bytes` of junk under several names. Each has its own address, which a deployment without a gateway believes.
 * @param {string} url @param {number} bytes @param {number} eachBytes @param {(text: string) => Envelope} envelopeOf
 */
async function storeJunk(url, bytes, eachBytes, envelopeOf) {
  for (let name = 0; name * BYTES_PER_NAME < bytes; name += 1) {
    const [agent] = await registerBeyond(url, 1, {});
    const headers = { ...agent.headers, "cf-connecting-ip": `192.0.2.${name + 1}` };
    const junk = () => envelopeOf(randomBytes(eachBytes / 2).toString("hex"));
    const length = Math.floor(PUBLISH_BYTES / eachBytes);
    for (let left = Math.min(BYTES_PER_NAME, bytes - name * BYTES_PER_NAME); left > 0; left -= length * eachBytes)
      await publishAs(url, { ...agent, headers }, Array.from({ length }, junk));
  }
}

/**
 * Stores junk on a group's topic. Returns a function that names that topic's secret to the victim, or another in turn.
 * @param {{ url: string, victim: Member, bytes: number }} options
 */
export async function fillGroupTopic({ url, victim, bytes }) {
  const members = inOrder([victim, ...(await registerBeyond(url, 2, { highest: victim }))]);
  const [signer, secrets] = [/** @type {Agent} */ (members[0]), [randomBytes(32), randomBytes(32)]];
  const { group } = topicKeys(secrets[0], conversationId(members));
  await storeJunk(url, bytes, 1_000_000, (text) => groupMessage(group, text));
  const invite = inviterOf(victim);
  let turn = 0;
  return () => publishAs(url, signer, [invite({ signer, members, secret: secrets[turn++ % 2] })]);
}

/**
 * Stores junk of the size of the largest invitation on an agent's invitation topic.
 * @param {{ url: string, victim: Member, bytes: number }} options
 */
export function fillInvitationTopic({ url, victim, bytes }) {
  const key = invitationTopic(victim.idBytes).subarray(1);
  return storeJunk(url, bytes, 48_000, (text) => welcome(key, text));
}
