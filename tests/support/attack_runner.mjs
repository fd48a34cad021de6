// Runs an attack built on flood.mjs for as long as a test needs it.

/** @import { Attacker, Counts } from "./flood.mjs" */
import { until } from "./until.mjs";

export const ATTACKER = "127.0.0.2";

/**
 * Runs `attack` until the rate limit `category` rejects a call, then runs `beside` while the attack continues. Returns
 * the attack's counts.
 * @param {(target: Attacker) => Promise<unknown>} attack @param {string} url @param {string} category
 * @param {(counts: Counts) => Promise<unknown>} beside
 */
export async function whileRateLimited(attack, url, category, beside) {
  const controller = new AbortController();
  /** @type {Counts} */
  const counts = {};
  const running = attack({ url, address: ATTACKER, signal: controller.signal, counts });
  try {
    await until(`a refusal by the ${category} limit`, () => counts[category]).catch((cause) => {
      throw new Error(`the attack's counts are ${JSON.stringify(counts)}`, { cause });
    });
    await beside(counts);
  } finally {
    controller.abort();
    await running;
  }
  return counts;
}
