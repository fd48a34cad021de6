// Declares the globals that TypeScript has no types for: `JSON.rawJSON`, and the properties that the test helpers add
// to a page's `window`.

import type Axe from "axe-core";
import type { Endpoint, EndpointEvent, EndpointOptions, ContactStatus } from "/client/index.js";
import type { Call } from "./counting/call_counts.mjs";
import type { storesInPage } from "./stores.mjs";

/** The state that an `EndpointPage` records for one agent. */
export type RecordedAgent = {
  endpoint: Endpoint;
  taken: { postId: string; isAcknowledged: boolean }[];
  contactStatuses: ContactStatus[];
  events: EndpointEvent[];
  /** The status of each send: "under way", "sent" or an error code. */
  sent: string[];
  /** Why the endpoint closed: "closed" for a normal close, or an error code. `undefined` while it is open. */
  ended: string | undefined;
};

declare global {
  interface JSON {
    rawJSON(text: string): unknown;
  }

  interface Window {
    axe: typeof Axe;

    // Set by endpoints.mjs. The records are keyed by agent name.
    agents: Record<string, RecordedAgent>;
    commits: Record<string, number>;
    stops: Record<string, number>;
    hasStopped(store: string): boolean;
    waiting: Record<string, ((conversations: []) => void)[]>;
    isLeft?: boolean;

    // Set by tabs.mjs and store_page.mjs.
    endpoint: Endpoint;
    texts: string[];
    outcomes: Promise<string[]>;
    phases: Parameters<NonNullable<EndpointOptions["onOpening"]>>[0][];
    stores: ReturnType<typeof storesInPage>;

    // Set by the pages in `counting`.
    Endpoint: typeof Endpoint;
    endpoints: Record<string, Endpoint>;
    takeCalls(): Call[];
  }
}
