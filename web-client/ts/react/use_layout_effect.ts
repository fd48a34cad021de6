/** On a server, React 18 logs a warning for each layout effect of each request. No effect runs there, so a plain one can stand in. */
import { useEffect, useLayoutEffect as useInBrowser } from "react";

/** It has React's name, so that the linter checks its dependencies. */
export const useLayoutEffect: typeof useEffect = typeof document === "undefined" ? useEffect : useInBrowser;
