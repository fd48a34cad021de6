// Publishes continuously from ten IPv6 /64 networks within one /56. The addresses are passed in a trusted proxy's
// `x-forwarded-for` header.

/** @import { Attacker } from "../flood.mjs" */
import { groupId, groupMessage } from "../envelopes.mjs";
import { PUBLISH, encodeBody, flood } from "../flood.mjs";
import { initiator } from "../victims.mjs";

export const variables = { CONCLAVE_ALLOW_ANONYMOUS: true };
export const trustedProxies = "127.0.0.0/8";

/**
 * Creates the victim, a caller in the neighbouring /48 network.
 * @param {string} url
 */
export const victim = (url) => initiator(url, { "x-forwarded-for": "[2001:db8:2::1]:50000" });

/** @param {Attacker} options */
export async function attack({ counts = {}, ...target }) {
  // Duplicates store nothing, so only the rate limit stops them.
  const body = encodeBody("PublishRequest", { envelopes: Array(1_000).fill(groupMessage(groupId(), "again")) });
  const from = (/** @type {number} */ subnet) => ({ "x-forwarded-for": `[2001:db8:1:${subnet}::1]:50000` });
  const options = { connections: 2, path: PUBLISH, body: () => body };
  await Promise.all(
    Array.from({ length: 10 }, (_, subnet) => flood({ ...target, counts, headers: from(subnet) }, options)),
  );
  return counts;
}
