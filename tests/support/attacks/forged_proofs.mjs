// Sends the forgery that costs most to refuse: a real card in a proof that another key has signed.

import { generateKeyPairSync, randomBytes } from "node:crypto";
import { registerAgent } from "../agents.mjs";
import { repeatCall } from "../repeat.mjs";

export const title = "make the Worker verify forged agent proofs";

/** `admitted` counts the forgeries that were verified before they were refused. */
export async function attack(options) {
  const agent = await registerAgent(options.url, `forger-${randomBytes(4).toString("hex")}`);
  const forged = await agent.proof({}, generateKeyPairSync("ed25519").privateKey);
  return repeatCall(options, "/xmtp.backend.v1.QueryService/Query", [], { "conclave-agent": forged });
}
