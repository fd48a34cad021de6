import { type Address, type Invitation, contentText, type Endpoint } from "@conclave/client";

import { nameOf } from "./addresses.js";
import { showFailure } from "./alert.js";
import { element } from "../shared/dom.js";
import { warnUnlessClosed } from "./log.js";
import { titleOf } from "./people.js";

/** Strangers choose how many invitations there are, so only some are shown. */
const SHOWN_MAX = 8;
const PREVIEW_LENGTH_MAX = 140;

/** Lists the invitations, used-up quotas and blocked agents, with a button for each choice. Hidden while there are none. */
export class InvitationList {
  readonly element = element("section", { class: "invitations", "data-testid": "invitations", hidden: true });
  readonly #endpoint: Endpoint;
  readonly #onAccept: (address: Address) => void;
  /** The data that is shown. Rendering it again would lose the focus. */
  #shown = "";
  #isLoading = false;
  #isStale = false;

  /** `onAccept` is called with the conversation that the user has accepted. */
  constructor(endpoint: Endpoint, onAccept: (address: Address) => void) {
    this.#endpoint = endpoint;
    this.#onAccept = onAccept;
  }

  /** Reads the lists again. Calls during a read cause one more read. */
  async refresh(): Promise<void> {
    this.#isStale = true;
    while (this.#isStale && !this.#isLoading) {
      this.#isStale = false;
      this.#isLoading = true;
      await this.#render().catch(warnUnlessClosed);
      this.#isLoading = false;
    }
  }

  async #render(): Promise<void> {
    const endpoint = this.#endpoint;
    const invitations = (await endpoint.invitations()).slice(0, SHOWN_MAX);
    const blocked = (await endpoint.contacts())
      .filter(({ standing }) => standing === "blocked")
      .map(({ agent }) => agent);
    const quotas = endpoint.state.quotas.slice(0, SHOWN_MAX);
    const shown = JSON.stringify([invitations, blocked, quotas]);
    if (shown === this.#shown) return;
    this.#shown = shown;
    const items = [
      ...invitations.map((invitation) => this.#invitation(invitation)),
      ...quotas.map((quota) =>
        quota.kind === "quota"
          ? this.#item(`Posts of ${titleOf(quota.address, endpoint.name)} wait for room.`, {
              Allow: () => endpoint.accept(quota.address),
            })
          : this.#item(`${nameOf(quota.member)} must allow more posts first.`, {}),
      ),
      ...blocked.map((agent) => this.#item(`${nameOf(agent)} is blocked.`, { Unblock: () => endpoint.unblock(agent) })),
    ];
    // The pane takes the focus, not the next button: a second Enter must not accept another stranger.
    if (this.element.contains(document.activeElement)) this.element.parentElement?.focus();
    this.element.hidden = items.length === 0;
    this.element.replaceChildren(element("h2", {}, "Invitations"), ...items);
  }

  #invitation({ address, from, isWaiting, preview }: Invitation): HTMLElement {
    const group = address === from ? "" : ` in a group (${titleOf(address, this.#endpoint.name)})`;
    const item = this.#item(`${nameOf(from)} wants to talk${group}.`, {
      Accept: () => this.#endpoint.accept(address).then(() => this.#onAccept(address)),
      Block: () => this.#endpoint.block(from),
    });
    // An admitted invitation is in the list of conversations, with its certified posts.
    if (!isWaiting) return item;
    preview().then((content) => {
      if (content === null) return;
      item.append(
        element("p", { class: "post-text hint" }, "Not certified: ", contentText(content).slice(0, PREVIEW_LENGTH_MAX)),
      );
    }, warnUnlessClosed);
    return item;
  }

  #item(text: string, choices: Readonly<Record<string, () => Promise<void>>>): HTMLElement {
    const buttons = Object.entries(choices).map(([label, choose]) => {
      const button = element("button", { type: "button" }, label);
      button.addEventListener("click", () => choose().then(() => this.refresh(), showFailure));
      return button;
    });
    return element(
      "div",
      { class: "card", role: "group", "aria-label": text },
      element("p", {}, text),
      element("div", { class: "row" }, ...buttons),
    );
  }
}
