/**
 * Tracks the keys seen for each agent name, reports key changes, and computes safety numbers that two people can
 * compare. This guards against a dishonest Registry, which could hand out a false key for a name.
 */
import type { KeyChangeEvent } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";

const DOMAIN = "conclave/v1/safety-number";
/** The number of digits that each of the two agents contributes to a safety number: almost 100 bits. */
const DIGITS = 30;

/**
 * The keys seen so far for each agent. Keys come only from conversation members and stored Registry responses, so the
 * store's limits also bound the size of this table.
 */
export class KnownAgentKeys {
  readonly #keys = new Map<string, readonly string[]>();

  /**
   * Records a key, given as a thumbprint URI. Returns a key change event if the key is new and the agent already had a
   * different one.
   */
  add(address: AgentAddress, key: string): KeyChangeEvent | undefined {
    const before = this.#keys.get(address) ?? [];
    if (before.includes(key)) return undefined;
    const keys = [...before, key];
    this.#keys.set(address, keys);
    return before.length > 0 ? { kind: "key-change", address, keys } : undefined;
  }

  /**
   * Returns the safety number of two agents, as twelve groups of five digits.
   *
   * Each agent's half is hashed separately, because with a single hash over both, an attacker who substitutes a key at
   * each end would only need to find a collision. Each half covers every key seen for that agent, so a false key also
   * shows up when it appears alongside the real one.
   */
  async safetyNumber(one: string, other: string): Promise<string> {
    const halves = [one, other].sort().map(async (address) => {
      const text = [DOMAIN, address, ...[...(this.#keys.get(address) ?? [])].sort()].join("\0");
      const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(text)));
      return String(hash.reduce((number, byte) => number * 256n + BigInt(byte), 0n))
        .padStart(DIGITS, "0")
        .slice(-DIGITS);
    });
    return (await Promise.all(halves)).join("").replace(/\d{5}(?!$)/g, "$& ");
  }
}
