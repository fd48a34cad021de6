// A stranger sends invitations in the name of another agent.

import { inviterOf, publishAs } from "../private_topics.mjs";

export const label = "forge invitations in another agent's name";

/** The card of `agent` with the key of `stranger` in it. The Registry's signature no longer fits. */
function withKeyOf(stranger, agent) {
  const [claims, { publicKey }] = [agent.card, stranger.card].map(({ payload }) =>
    JSON.parse(Buffer.from(payload, "base64url")),
  );
  const payload = Buffer.from(JSON.stringify({ ...claims, publicKey })).toString("base64url");
  return { ...agent, card: { ...agent.card, payload } };
}

/** Each forgery fails another check of the receiver. */
export const FORGERIES = {
  "a wrong signature": ({ impersonated }) => ({ sender: impersonated }),
  "a sender that is no member": ({ impersonated, victim }) => ({ members: [impersonated, victim] }),
  "a forged card": ({ impersonated, stranger }) => ({ sender: withKeyOf(stranger, impersonated) }),
};

/** Sends `count` invitations of one of the {@link FORGERIES}, and returns their number. */
export function attack({ url, stranger, victim, impersonated, forgery, count }) {
  const invite = inviterOf(victim);
  const forged = { signer: stranger, ...FORGERIES[forgery]({ stranger, victim, impersonated }) };
  return publishAs(
    url,
    stranger,
    Array.from({ length: count }, () => invite(forged)),
  );
}
