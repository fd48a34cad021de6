/** A new function at each render would restart an effect, or render a memoised child again. */
import { useCallback, useInsertionEffect, useRef } from "react";

/** Returns one lasting function, which calls the latest `callback`. Call it only in events and effects. */
export function useStableCallback<Args extends unknown[], Result>(
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  const latest = useRef(callback);
  // This runs before all other effects.
  useInsertionEffect(() => void (latest.current = callback));
  return useCallback((...args) => latest.current(...args), []);
}
