/**
 * A `useLayoutEffect` that is safe for server rendering, where React 18 logs a warning for every layout effect in every
 * request. Effects never run on the server, so `useEffect` can stand in there.
 */
import { useEffect, useLayoutEffect as useInBrowser } from "react";

/**
 * React's `useLayoutEffect` in a browser, and `useEffect` on a server. It keeps React's name so that the linter checks
 * its dependency lists.
 */
export const useLayoutEffect: typeof useEffect = typeof document === "undefined" ? useEffect : useInBrowser;
