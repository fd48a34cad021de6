/**
 * A callback with a stable identity. Creating a new function on every render would re-run effects and re-render
 * memoised children.
 */
import { useCallback, useInsertionEffect, useRef } from "react";

/**
 * Returns a function with a stable identity that always calls the latest `callback`. Call it only from event handlers
 * and effects.
 */
export function useStableCallback<Args extends unknown[], Result>(
  callback: (...args: Args) => Result,
): (...args: Args) => Result {
  const latest = useRef(callback);
  // Insertion effects run first, so all other effects see the new callback.
  useInsertionEffect(() => void (latest.current = callback));
  return useCallback((...args) => latest.current(...args), []);
}
