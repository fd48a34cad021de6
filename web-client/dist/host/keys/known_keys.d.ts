/** Tracks the keys that each name has shown, and computes safety numbers from them. */
import type { KeyChangeEvent } from "../../events.js";
import type { AgentAddress } from "../../types.js";
/** Only the members of stored conversations and pinned cards are added, so the store's limits also limit this table. */
export declare class KnownKeys {
  #private;
  /** Adds a key, as a thumbprint URI. Returns an event if the key is new and the name had another one. */
  add(address: AgentAddress, key: string): KeyChangeEvent | undefined;
  /**
   * Returns twelve groups of five digits. Each agent has its own half: with one hash over both, an attacker who chooses a false
   * key for each end would need only a collision. A half covers all keys of its name, so a false key beside the real one shows too.
   */
  safetyNumber(one: string, other: string): Promise<string>;
}
