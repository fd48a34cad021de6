const byEndpoint = new WeakMap();
/**
 * The `hash` of that post, for each conversation of this tab's endpoint. An endpoint, its wrappers and its client have one `closed`.
 *
 * @internal
 */
export function handedOut({ closed }) {
  const hashes = byEndpoint.get(closed) ?? new Map();
  byEndpoint.set(closed, hashes);
  return hashes;
}
