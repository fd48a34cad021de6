// A stranger sends invitations in the name of another agent.

/** @import { Agent } from "../agents.mjs" */
/** @import { Invitation, Member } from "../private_topics.mjs" */
import { cardClaims } from "../agents.mjs";
import { makeInvitationSealer, publishAs } from "../private_topics.mjs";

/** @typedef {{ stranger: Agent, victim: Member, impersonated: Member }} Roles */

/**
 * The card of `agent` with the key of `stranger` in it. The Registry's signature no longer fits.
 * @param {Agent} stranger @param {Member} agent
 */
function forgeCard(stranger, agent) {
  const [claims, { publicKey }] = [agent.card, stranger.card].map(cardClaims);
  const payload = Buffer.from(JSON.stringify({ ...claims, publicKey })).toString("base64url");
  return { ...agent, card: { ...agent.card, payload } };
}

/**
 * Each forgery fails another check of the receiver.
 * @type {Record<string, (roles: Roles) => Omit<Invitation, "signer">>}
 */
export const FORGERIES = {
  "a wrong signature": ({ impersonated }) => ({ sender: impersonated }),
  "a sender that is no member": ({ impersonated, victim }) => ({ members: [impersonated, victim] }),
  "a forged card": ({ impersonated, stranger }) => ({ sender: forgeCard(stranger, impersonated) }),
};

/**
 * Sends `count` invitations of one of the {@link FORGERIES}, and returns their number.
 * @param {Roles & { url: string, forgery: string, count: number }} options
 */
export function attack({ url, stranger, victim, impersonated, forgery, count }) {
  const invite = makeInvitationSealer(victim);
  const forged = { signer: stranger, ...FORGERIES[forgery]({ stranger, victim, impersonated }) };
  return publishAs(
    url,
    stranger,
    Array.from({ length: count }, () => invite(forged)),
  );
}
