import type { Endpoint } from "../endpoint.js";
import type { Address, HistoryEntry } from "../types.js";
export declare class Tail {
  #private;
  constructor(endpoint: Endpoint, address: Address);
  /** The position of the first post that was read; `undefined` if there was none. */
  get start(): number | undefined;
  /** Returns the posts from position `start` to before `end`, and forgets the others. Calls take turns. */
  read(start: number, end: number): Promise<readonly HistoryEntry[]>;
}
