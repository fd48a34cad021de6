import type { Host } from "../host.js";
import { type Page } from "./tables.js";
/**
 * The local values that a move reads:
 *
 * - `agent`: an {@link AgentRow}, as JSON;
 * - `own-card`: exists once the agent is registered;
 * - `store`: the store's id, which moves with it;
 * - `moved`: the mark, which contains the deployment's address;
 * - `arrivals`: how often the agent has arrived. It tells a newer file from an older one.
 */
declare const LOCAL_NAMES: readonly ["agent", "own-card", "store", "moved", "arrivals"];
type Locals = Partial<Record<(typeof LOCAL_NAMES)[number], string>>;
/** `AgentRow` in `src/endpoint/identity.rs`. */
interface AgentRow {
  readonly agent_name: string;
  readonly seed: string;
}
/** The content of a file. */
export interface MovedAgent {
  readonly url: string;
  /** With the seed unwrapped. */
  readonly agent: AgentRow;
  readonly locals: Locals;
  readonly pages: readonly Page[];
}
/** @throws {@link MoveError} `invalid-options` */
export declare function checkPassphrase(passphrase: string): void;
/** Returns the file of a store that is marked as moved. */
export declare function packStore(host: Host, store: string, passphrase: string): Promise<Blob>;
/** Decrypts a file. Writes nothing. */
export declare function readMovedAgent(file: Blob | BufferSource, passphrase: string): Promise<MovedAgent>;
/** Creates the store of an arriving agent. After a failure or a crash, the store is complete or the call can be repeated. */
export declare function unpackStore(host: Host, store: string, moved: MovedAgent): Promise<void>;
export {};
