// Registers names as fast as possible, starting with names that users would trust.

/** @import { Attacker } from "../flood.mjs" */
import { randomBytes } from "node:crypto";
import { Code, connect } from "../clients.mjs";
import { newKeyPair, registration } from "../registration.mjs";

const CONNECTIONS = 8;

/** @param {Attacker} target */
export async function attack({ url, address, signal, counts = {} }) {
  const { registry } = connect(url, { nodeOptions: { localAddress: address } });
  const trusted = ["admin", "support"];
  Object.assign(counts, { admitted: 0, refused: 0 });
  await Promise.all(
    Array.from({ length: CONNECTIONS }, async () => {
      while (!signal.aborted) {
        const name = trusted.pop() ?? randomBytes(8).toString("hex");
        const answer = await registry.register(registration(newKeyPair(), name)).catch((error) => {
          if (error.code !== Code.ResourceExhausted) throw error;
        });
        counts[answer?.result.case === "agentCard" ? "admitted" : "refused"] += 1;
      }
    }),
  );
  return counts;
}
