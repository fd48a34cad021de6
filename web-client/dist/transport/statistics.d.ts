/** Counts the calls of each backend RPC (API-292 to API-295). */
/** Calls by RPC, since the connection was made or its statistics were cleared. Each attempt counts. */
export interface Statistics {
  readonly publish: number;
  readonly query: number;
  readonly queryNewest: number;
  readonly subscribe: number;
  readonly subscribeStatic: number;
  readonly getInboxIds: number;
  readonly verifySmartContractWalletSignatures: number;
}
/** One set of counts for every user of a connection. */
export declare class Counters {
  #private;
  /** Counts a call of the RPC at `path`. Ignores RPCs that have no counter. */
  count(path: string): void;
  get(): Statistics;
  clear(): void;
}
/** Formats the counts, one per line. The format may change. */
export declare function summary(statistics: Statistics): string;
