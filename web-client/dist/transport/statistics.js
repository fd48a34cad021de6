/** Counts the calls of each backend RPC (API-292 to API-295). */
const NAMES = [
  "publish",
  "query",
  "queryNewest",
  "subscribe",
  "subscribeStatic",
  "getInboxIds",
  "verifySmartContractWalletSignatures",
];
const PACKAGE = "/xmtp.backend.v1.";
/** One set of counts for every user of a connection. */
export class Counters {
  #counts = new Map();
  /** Counts a call of the RPC at `path`. Ignores RPCs that have no counter. */
  count(path) {
    const method = path.slice(path.lastIndexOf("/") + 1);
    const name = NAMES.find((name) => name.toLowerCase() === method.toLowerCase());
    if (name !== undefined && path.startsWith(PACKAGE)) this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }
  get() {
    const counts = NAMES.map((name) => [name, this.#counts.get(name) ?? 0]);
    return Object.fromEntries(counts);
  }
  clear() {
    this.#counts.clear();
  }
}
/** Formats the counts, one per line. The format may change. */
export function summary(statistics) {
  const width = Math.max(...NAMES.map((name) => name.length));
  return NAMES.map((name) => `${name.padEnd(width)} ${statistics[name]}`).join("\n");
}
