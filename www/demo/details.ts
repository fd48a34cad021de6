import type { Endpoint } from "@conclave/client";
import type { ConversationView } from "@conclave/client/app";
import { fingerprintOf } from "@conclave/client/verify";

import { element } from "../shared/dom.js";
import { action, hint, section } from "./controls.js";
import { paneButton } from "./panes.js";
import { memberRow, titleOf } from "./people.js";
import type { Experiments } from "./playground/experiments.js";
import { safetyPanel } from "./safety.js";

/** How long an export waits for the other members to confirm where the history ends. */
const CONFIRM_WITHIN_MS = 5_000;

/** The pane beside a conversation: its members, the experiments, the export and the safety numbers. */
export class Details {
  readonly element: HTMLElement;
  readonly #export: HTMLButtonElement;
  readonly #result = element("div", { class: "exported", role: "status", "data-testid": "exported" });
  /** The address of the latest exported file. */
  #href = "";

  constructor(
    endpoint: Endpoint,
    view: ConversationView,
    members: readonly string[],
    experiments: Experiments | undefined,
  ) {
    this.#export = action("Export the history", "export", () => this.#makeFile(endpoint, view));
    this.#export.disabled = true;
    const rows = members.map((name) => memberRow(name, endpoint.name));
    this.element = element(
      "aside",
      { id: "details-pane", class: "side", tabindex: "-1", "aria-label": "About this conversation" },
      element("div", { class: "bar" }, paneButton("posts", "Back to the posts")),
      ...(experiments?.panel ?? [section("Members", element("ul", { class: "members" }, ...rows))]),
      section("Evidence", hint("Anybody can check the file, without this server."), this.#export, this.#result),
      safetyPanel(endpoint, view.address),
    );
  }

  /** Call this when the conversation has a certified post. */
  offerHistory(): void {
    this.#export.disabled = false;
  }

  async #makeFile(endpoint: Endpoint, view: ConversationView): Promise<void> {
    this.#result.replaceChildren(hint("Asking the members to confirm where the history ends…"));
    const file = await view.export({ within: CONFIRM_WITHIN_MS }).finally(() => this.#result.replaceChildren());
    const fingerprint = element(
      "code",
      { "data-testid": "fingerprint" },
      await fingerprintOf(await endpoint.registryKey()),
    );
    URL.revokeObjectURL(this.#href);
    const href = (this.#href = URL.createObjectURL(file));
    // Links, because a browser blocks a window that opens long after the click.
    const check = element(
      "a",
      { class: "button primary", href: `/verify/#${href}`, target: "_blank", "data-testid": "check-export" },
      "Check it",
    );
    const save = element(
      "a",
      {
        class: "button",
        href,
        download: `${titleOf(view.address, endpoint.name)}.jsonl`,
        "data-testid": "save-export",
      },
      "Download",
    );
    this.#result.replaceChildren(
      element("div", { class: "row" }, check, save),
      ...file.missing.map(hint),
      element("p", { class: "hint" }, "The check asks for this server’s fingerprint. Copy it from here: ", fingerprint),
    );
    this.#result.scrollIntoView({ block: "nearest" });
  }
}
