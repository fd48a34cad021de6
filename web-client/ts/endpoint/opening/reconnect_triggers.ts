/**
 * Makes the endpoint check its connection immediately when the browser goes offline or online, or the page becomes
 * visible. A connection can break or recover silently, and the endpoint would otherwise notice only at its next
 * timeout. (A frozen page reopens its endpoint instead; see `tabs/tab_client.ts`.)
 */
import type { EndpointClient } from "../../tabs/endpoint_client.js";

/**
 * Makes the endpoint check its connection whenever the browser goes online or offline or the page becomes visible,
 * until the endpoint closes.
 */
export function watchReconnectTriggers(client: EndpointClient): void {
  const wake = () => void client.call("wake", []).catch(client.log.failureHandler("waking the endpoint"));
  const listen = (target: EventTarget | undefined, type: string, listener: () => void): void => {
    // The `signal` option is avoided here, because jsdom rejects Node's `AbortSignal`.
    target?.addEventListener?.(type, listener);
    void client.closed.then(() => target?.removeEventListener?.(type, listener));
  };
  // Workers have no document, and outside browsers these events do not exist.
  const page = globalThis.document as Document | undefined;
  const context = globalThis as Partial<typeof globalThis> as EventTarget;
  for (const type of ["online", "offline"]) listen(context, type, wake);
  listen(page, "visibilitychange", () => page?.visibilityState === "visible" && wake());
}
