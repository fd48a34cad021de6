import type { Address, Endpoint } from "@conclave/client";

import { element } from "../shared/dom.js";
import { otherMemberNames } from "./addresses.js";
import { section } from "./controls.js";
import { paneButton } from "./panes.js";
import { memberRow } from "./people.js";
import type { Experiments } from "./playground/experiments.js";
import { safetyPanel } from "./safety.js";

/** Builds the pane beside a conversation, which shows its members, the experiments and the safety numbers. */
export function detailsPane(endpoint: Endpoint, address: Address, experiments: Experiments | undefined): HTMLElement {
  const rows = [endpoint.name, ...otherMemberNames(address, endpoint.name)].map((name) =>
    memberRow(name, endpoint.name),
  );
  return element(
    "aside",
    { id: "details-pane", class: "side", tabindex: "-1", "aria-label": "About this conversation" },
    element("div", { class: "bar" }, paneButton("posts", "Back to the posts")),
    ...(experiments?.panel ?? [section("Members", element("ul", { class: "members" }, ...rows))]),
    safetyPanel(endpoint, address),
  );
}
