/**
 * The demo builds its pages with the DOM, and shows the package's React components in them. These two functions join
 * both ways.
 */
import type { Endpoint } from "@conclave/client";
import { ConclaveProvider } from "@conclave/client/react";
import { type ReactNode, useCallback } from "react";
import { flushSync } from "react-dom";
import { createRoot, type Root } from "react-dom/client";

/** Returns the function that draws components into `place`, at once. They go when the endpoint ends. */
export function createRenderer(place: HTMLElement, endpoint: Endpoint): (components: ReactNode) => void {
  let root: Root | undefined = createRoot(place);
  void endpoint.closed.then(() => {
    root?.unmount();
    root = undefined;
  });
  return (components) =>
    flushSync(() => root?.render(<ConclaveProvider endpoint={endpoint}>{components}</ConclaveProvider>));
}

/** Shows elements of the DOM inside a component. Keep the identity of the list. */
export function DomElements({ elements }: { readonly elements: readonly Node[] }): ReactNode {
  const ref = useCallback((place: HTMLElement | null) => place?.replaceChildren(...elements), [elements]);
  return <div ref={ref} className="embedded" />;
}
