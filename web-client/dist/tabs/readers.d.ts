/**
 * Decides which tab gets the endpoint's one subscription to deliveries. Runs in the owner.
 *
 * The reader with the highest rank has the turn, and the others wait inside `next`. A reader that is handling a delivery keeps the
 * turn until it asks for the next one, so two tabs never handle one message at once.
 */
import type { LocalEndpoint } from "../owner/local_endpoint.js";
/** One iteration of `Endpoint.messages`. */
export interface Reader {
  readonly rank: number;
}
export declare class Readers {
  #private;
  constructor(endpoint: LocalEndpoint);
  get isEmpty(): boolean;
  join(reader: Reader): void;
  leave(reader: Reader): void;
  /** Waits for the reader's turn and for a delivery. Returns `undefined` when the reader has left or the endpoint has ended. */
  next(reader: Reader): Promise<unknown>;
}
