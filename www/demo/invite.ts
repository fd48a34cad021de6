import type { Address } from "@conclave/client";

import { element } from "../shared/dom.js";
import { actionButton, hint, section } from "./controls.js";

/** Builds a panel with a link that lets another person start a conversation with the agents in `address`. */
export function inviteLinkPanel(address: Address): HTMLElement {
  const href = `${location.origin}/demo/#${address}`;
  const outcome = element("p", { class: "hint", role: "status" });
  const copy = actionButton("Copy link", "copy-invitation", async () => {
    outcome.textContent = await navigator.clipboard.writeText(href).then(
      () => "Copied. Keep this window open.",
      // Expected: the browser denies access to the clipboard.
      () => `Copy this address: ${href}`,
    );
  });
  const second = element(
    "a",
    { class: "button", href, target: "_blank", "data-testid": "second-window" },
    "Open in a new window",
  );
  const text = address.startsWith("group:")
    ? "A room’s members are fixed, so your friend will start a new room with all four of you."
    : "Send the link to a friend, or play both parts yourself.";
  return section("Invite a real person", hint(text), element("div", { class: "row" }, copy, second), outcome);
}
