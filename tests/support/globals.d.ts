// Globals that TypeScript does not know: a new function of JSON, and what the helpers put into a page's window.

import type Axe from "axe-core";
import type { Endpoint, EndpointEvent, EndpointOptions, ContactStatus } from "/client/index.js";
import type { storesInPage } from "./stores.mjs";

/** What an `EndpointPage` records about one agent. */
export type RecordedAgent = {
  endpoint: Endpoint;
  taken: { postId: string; isAcknowledged: boolean }[];
  standings: ContactStatus[];
  events: EndpointEvent[];
  /** For each send: "under way", "sent" or the code of its error. */
  sent: string[];
  /** "closed" or the code of a failure. */
  ended: string | undefined;
};

declare global {
  interface JSON {
    rawJSON(text: string): unknown;
  }

  interface Window {
    axe: typeof Axe;

    // endpoints.mjs, by the name of an agent.
    agents: Record<string, RecordedAgent>;
    commits: Record<string, number>;
    stops: Record<string, number>;
    hasStopped(store: string): boolean;
    waiting: Record<string, ((conversations: []) => void)[]>;
    isLeft?: boolean;

    // tabs.mjs and store_page.mjs
    endpoint: Endpoint;
    texts: string[];
    outcomes: Promise<string[]>;
    phases: Parameters<NonNullable<EndpointOptions["onOpening"]>>[0][];
    stores: ReturnType<typeof storesInPage>;
  }
}
