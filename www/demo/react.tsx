/** Bridges the demo's plain DOM code and the client's React components, so that each can be embedded in the other. */
import type { Endpoint } from "@conclave/client";
import { ConclaveProvider } from "@conclave/client/react";
import { type ReactNode, useCallback } from "react";
import { flushSync } from "react-dom";
import { createRoot, type Root } from "react-dom/client";

/**
 * Returns a function that synchronously renders React components into `place`. The components are unmounted when the
 * endpoint closes.
 */
export function createRenderer(place: HTMLElement, endpoint: Endpoint): (components: ReactNode) => void {
  let root: Root | undefined = createRoot(place);
  void endpoint.closed.then(() => {
    root?.unmount();
    root = undefined;
  });
  return (components) =>
    flushSync(() => root?.render(<ConclaveProvider endpoint={endpoint}>{components}</ConclaveProvider>));
}

/** Embeds DOM nodes in a React tree. Pass the same `elements` array on every render, or the nodes are re-inserted. */
export function DomElements({ elements }: { readonly elements: readonly Node[] }): ReactNode {
  const ref = useCallback((place: HTMLElement | null) => place?.replaceChildren(...elements), [elements]);
  return <div ref={ref} className="embedded" />;
}
