/** Keeps a set's identity between renders, so that what depends on it is not re-rendered needlessly. */
import { useState } from "react";

/** Returns the previous set as long as `next` has the same elements. */
export function useStableSet<T>(next: ReadonlySet<T>): ReadonlySet<T> {
  const [kept, setKept] = useState(next);
  if (kept.size === next.size && [...next].every((item) => kept.has(item))) return kept;
  setKept(next);
  return next;
}
