// Sends the forged proof that is most expensive to reject: one with a genuine agent card, signed by a different key.

/** @import { Attacker } from "../flood.mjs" */
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { registerAgent } from "../agents.mjs";
import { QUERY, encodeBody, repeatCall } from "../flood.mjs";

export const title = "make the Worker verify forged agent proofs";

/**
 * Repeatedly sends a forged proof. In the returned counts, `status 16` is the number of forgeries that were rejected
 * only after signature verification.
 * @param {Attacker} target
 */
export async function attack(target) {
  const agent = await registerAgent(target.url, `forger-${randomBytes(4).toString("hex")}`);
  const forged = await agent.proof({}, generateKeyPairSync("ed25519").privateKey);
  return repeatCall({ ...target, headers: { "conclave-agent": forged } }, QUERY, encodeBody("QueryRequest", {}));
}
