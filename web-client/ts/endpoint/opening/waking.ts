/**
 * A connection can break or recover without a sign, and the endpoint would notice only at its next timeout. So this makes it check at once
 * when the browser goes offline or online, or the page becomes visible. (A frozen page reopens its endpoint instead; see
 * `tabs/tab_client.ts`.)
 */
import type { EndpointClient } from "../../tabs/endpoint_client.js";

/** Wakes the endpoint on each of those events, until it ends. */
export function watchForWaking(client: EndpointClient): void {
  const wake = () => void client.call("wake", []).catch(client.log.onFailure("waking the endpoint"));
  const listen = (target: EventTarget | undefined, type: string, listener: () => void): void => {
    // Not the option `signal`: jsdom refuses a signal of Node's.
    target?.addEventListener?.(type, listener);
    void client.closed.then(() => target?.removeEventListener?.(type, listener));
  };
  // Workers have no document, and outside browsers these events do not exist.
  const page = globalThis.document as Document | undefined;
  const context = globalThis as Partial<typeof globalThis> as EventTarget;
  for (const type of ["online", "offline"]) listen(context, type, wake);
  listen(page, "visibilitychange", () => page?.visibilityState === "visible" && wake());
}
