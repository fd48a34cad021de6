/**
 * The Registry is the server that says which key owns a name, and a dishonest one could give out a false key. So this tracks the keys that
 * each name has shown, reports a change, and computes the safety numbers that two people can compare.
 */
import type { KeyChangeEvent } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";

const DOMAIN = "conclave/v1/safety-number";
/** The digits for each of the two agents: almost 100 bits. */
const DIGITS = 30;

/** Only the keys of conversation members and of stored Registry answers are added, so the store's limits also limit this table. */
export class KnownKeys {
  readonly #keys = new Map<string, readonly string[]>();

  /** Adds a key, as a thumbprint URI. Returns an event if the key is new and the name had another one. */
  add(address: AgentAddress, key: string): KeyChangeEvent | undefined {
    const before = this.#keys.get(address) ?? [];
    if (before.includes(key)) return undefined;
    const keys = [...before, key];
    this.#keys.set(address, keys);
    return before.length > 0 ? { kind: "key-change", address, keys } : undefined;
  }

  /**
   * Returns twelve groups of five digits. Each agent has its own half: with one hash over both, an attacker who chooses a false
   * key for each end would need only a collision. A half covers all keys of its name, so a false key beside the real one shows too.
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
