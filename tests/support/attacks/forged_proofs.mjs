// Sends the forgery that costs most to refuse: a real card in a proof that another key has signed.

/** @import { Attacker } from "../flood.mjs" */
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { registerAgent } from "../agents.mjs";
import { QUERY, encodeBody, repeatCall } from "../flood.mjs";

export const title = "make the Worker verify forged agent proofs";

/**
 * `status 16` counts the forgeries that were verified before they were refused.
 * @param {Attacker} target
 */
export async function attack(target) {
  const agent = await registerAgent(target.url, `forger-${randomBytes(4).toString("hex")}`);
  const forged = await agent.proof({}, generateKeyPairSync("ed25519").privateKey);
  return repeatCall({ ...target, headers: { "conclave-agent": forged } }, QUERY, encodeBody("QueryRequest", {}));
}
