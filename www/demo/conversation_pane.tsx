import type { Address, Endpoint } from "@conclave/client";
import { conversation } from "@conclave/client/app";
import { Chat, type ChatProps, type Row } from "@conclave/client/react";
import type { ReactNode } from "react";

import { element } from "../shared/dom.js";
import { showFailure } from "./alert.js";
import { detailsPane } from "./details.js";
import { paneButton } from "./panes.js";
import { labelsFor } from "./people.js";
import { Experiments } from "./playground/experiments.js";
import type { Playground } from "./playground/playground.js";
import { SUGGESTIONS } from "./playground/scripts.js";
import { Proof } from "./proof.js";
import { DomElements } from "./react.js";

const PLAYGROUND =
  "Ada and Ben follow a script, and Tally is a small program. They run in this browser, each with its own key and history, and talk through the real server.";

/** The UI for one conversation: the client's `<Chat>` component with the demo's additions, and the details pane. */
export class ConversationPane {
  readonly address: Address;
  readonly details: HTMLElement;
  /** Renders the chat. Each call returns a new element, so that React re-renders it with any new remarks. */
  readonly chat: () => ReactNode;
  readonly #endpoint: Endpoint;
  /**
   * The explanatory remarks that experiments have added to the chat, indexed by the key of the post that they follow.
   */
  readonly #remarks = new Map<string, readonly HTMLElement[]>();

  /** Creates the pane. Pass `playground` only for the playground's conversation. `onChange` must re-render the chat. */
  constructor(endpoint: Endpoint, address: Address, playground: Playground | undefined, onChange: () => void) {
    const experiments = playground && new Experiments(playground);
    this.#endpoint = endpoint;
    this.address = address;
    this.details = detailsPane(endpoint, address, experiments);
    const buttons = [
      paneButton("list", element("span", { class: "visually-hidden" }, "Conversations")),
      paneButton("details", experiments === undefined ? "Details" : "Experiments"),
    ];
    const props: ChatProps = {
      address,
      autoFocus: true,
      verifyUrl: "/verify/",
      labels: { ...labelsFor(endpoint.name), ...(experiments && { conversationStart: PLAYGROUND }) },
      children: <DomElements elements={buttons} />,
      footer: <DomElements elements={this.#footer(experiments)} />,
      renderDetails: (row) => <Proof endpoint={endpoint} address={address} entry={row.entry} />,
      renderAfter: (row) => this.#remarksAfter(row),
    };
    this.chat = () => <Chat {...props} />;
    if (experiments === undefined) return;
    experiments.onRemark = (content) => {
      const remark = element("div", { class: "remark", "data-testid": "remark" }, content);
      const key = conversation(endpoint, address).get().rows.at(-1)?.key ?? "";
      this.#remarks.set(key, [...(this.#remarks.get(key) ?? []), remark]);
      onChange();
      remark.scrollIntoView({ block: "nearest" });
    };
  }

  #remarksAfter({ key }: Row): ReactNode {
    const elements = this.#remarks.get(key);
    return elements && <DomElements elements={elements} />;
  }

  #footer(experiments: Experiments | undefined): HTMLElement[] {
    const signatures = element("input", { type: "checkbox", class: "signatures", "data-testid": "show-signatures" });
    const label = element("label", { class: "hint" }, signatures, "Show signatures");
    const options = element("div", { class: "options" }, label, experiments?.slowMotion);
    if (experiments === undefined) return [options];
    const chips = SUGGESTIONS.map((text) => {
      const chip = element("button", { type: "button" }, text);
      chip.addEventListener("click", () => conversation(this.#endpoint, this.address).send(text).catch(showFailure));
      return chip;
    });
    const suggestions = element("div", { class: "chips", role: "group", "aria-label": "Suggested posts" }, ...chips);
    return [experiments.banner, suggestions, options];
  }
}
