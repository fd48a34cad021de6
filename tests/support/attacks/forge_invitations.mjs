// A stranger sends invitations that impersonate another agent.

/** @import { Agent } from "../agents.mjs" */
/** @import { Invitation, Member } from "../private_topics.mjs" */
import { cardClaims } from "../agents.mjs";
import { makeInvitationSealer, publishAs } from "../private_topics.mjs";

/** @typedef {{ stranger: Agent, victim: Member, impersonated: Member }} Roles */

/**
 * Returns `agent` with the stranger's public key substituted into its agent card, which invalidates the Registry's
 * signature.
 * @param {Agent} stranger @param {Member} agent
 */
function forgeCard(stranger, agent) {
  const [claims, { publicKey }] = [agent.card, stranger.card].map(cardClaims);
  const payload = Buffer.from(JSON.stringify({ ...claims, publicKey })).toString("base64url");
  return { ...agent, card: { ...agent.card, payload } };
}

/**
 * The kinds of forged invitation. Each one fails a different check at the recipient.
 * @type {Record<string, (roles: Roles) => Omit<Invitation, "signer">>}
 */
export const FORGERIES = {
  "a wrong signature": ({ impersonated }) => ({ sender: impersonated }),
  "a sender that is no member": ({ impersonated, victim }) => ({ members: [impersonated, victim] }),
  "a forged card": ({ impersonated, stranger }) => ({ sender: forgeCard(stranger, impersonated) }),
};

/**
 * Sends `count` invitations forged with one of the {@link FORGERIES}, and returns the number sent.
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
