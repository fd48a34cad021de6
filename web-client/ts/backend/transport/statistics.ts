/** Counts the calls made to each backend RPC, which an app can read with `statistics()` (API-292 to API-295). */

/**
 * The number of calls made to each RPC since the connection was created or its statistics were last cleared. Every
 * attempt counts, including retries.
 */
export interface Statistics {
  readonly publish: number;
  readonly query: number;
  readonly queryNewest: number;
  readonly subscribe: number;
  readonly subscribeStatic: number;
  readonly getInboxIds: number;
  readonly verifySmartContractWalletSignatures: number;
}

const NAMES: readonly (keyof Statistics)[] = [
  "publish",
  "query",
  "queryNewest",
  "subscribe",
  "subscribeStatic",
  "getInboxIds",
  "verifySmartContractWalletSignatures",
];

const PACKAGE = "/xmtp.backend.v1.";

/** Per-RPC call counters, shared by all clients of a connection. */
export class RpcCounters {
  readonly #counts = new Map<keyof Statistics, number>();

  /** Counts a call of the RPC at `path`. Ignores RPCs that have no counter. */
  count(path: string): void {
    const method = path.slice(path.lastIndexOf("/") + 1);
    const name = NAMES.find((name) => name.toLowerCase() === method.toLowerCase());
    if (name !== undefined && path.startsWith(PACKAGE)) this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  get(): Statistics {
    const counts = NAMES.map((name) => [name, this.#counts.get(name) ?? 0] as const);
    return Object.fromEntries(counts) as unknown as Statistics;
  }

  clear(): void {
    this.#counts.clear();
  }
}

/** Formats the counts, one per line. The format may change. */
export function formatStatistics(statistics: Statistics): string {
  const width = Math.max(...NAMES.map((name) => name.length));
  return NAMES.map((name) => `${name.padEnd(width)} ${statistics[name]}`).join("\n");
}
