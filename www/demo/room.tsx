import type { Address, Endpoint } from "@conclave/client";
import { conversation, conversations } from "@conclave/client/app";
import { ConversationList } from "@conclave/client/react";
import type { ReactNode } from "react";

import { element, setText } from "../shared/dom.js";
import { parseOtherMembers } from "./addresses.js";
import { clearFailure, showFailure } from "./alert.js";
import { actionButton, hint, section } from "./controls.js";
import { ConversationPane } from "./conversation_pane.js";
import { inviteLinkPanel } from "./invite.js";
import { transferOutForm } from "./transfer.js";
import { showPane } from "./panes.js";
import { avatar, labelsFor } from "./people.js";
import { roomAddress } from "./playground/roles.js";
import type { Playground } from "./playground/playground.js";
import { createRenderer } from "./react.js";
import { conversationFromUrl, setConversationInUrl } from "./recent_agents.js";

/** The page shown while an agent is open, with the conversation list and the selected conversation. */
export class Room {
  readonly element: HTMLElement;
  readonly #status = element(
    "span",
    { class: "connection hint", role: "status", "data-testid": "connection" },
    "connecting",
  );
  readonly #endpoint: Endpoint;
  readonly #playground: Playground | undefined;
  readonly #drawList: (list: ReactNode) => void;
  readonly #drawChat: (chat: ReactNode) => void;
  readonly #chat = element("section", {
    id: "posts-pane",
    tabindex: "-1",
    "aria-label": "Conversation",
    "data-testid": "conversation",
  });
  readonly #main = element("div", { class: "selected" });
  readonly #conversations: ReturnType<typeof conversations>;
  /**
   * The panes of the conversations that the user has opened, cached so that each keeps the remarks added by
   * experiments.
   */
  readonly #panes = new Map<Address, ConversationPane>();
  #shown: ConversationPane | undefined;
  /**
   * The controller for the pending member lookup. It is aborted when the user selects another conversation, so that a
   * slow lookup does not override that selection.
   */
  #lookup: AbortController | undefined;

  constructor(endpoint: Endpoint, playground: Playground | undefined) {
    this.#endpoint = endpoint;
    this.#playground = playground;
    this.#conversations = conversations(endpoint);
    const list = element("div", { class: "conversations" });
    this.#drawList = createRenderer(list, endpoint);
    this.#drawChat = createRenderer(this.#chat, endpoint);
    const advice = hint(
      "Choose a conversation, enter a name under “Talk to”, or open a second window and play both parts.",
    );
    this.#main.append(element("div", { class: "unselected" }, element("h2", {}, "Who will you talk to?"), advice));
    const who = element(
      "div",
      { class: "lines" },
      element("strong", { "data-testid": "agent-name" }, endpoint.name),
      this.#status,
    );
    this.element = element(
      "div",
      { class: "room" },
      element("h1", { class: "visually-hidden" }, "Demo"),
      element(
        "nav",
        { id: "list-pane", class: "side", tabindex: "-1", "aria-label": "Conversations" },
        element(
          "div",
          { class: "bar" },
          avatar("You", 0),
          who,
          actionButton("Leave", "leave", () => endpoint.close()),
        ),
        section("Conversations", list, this.#newConversationForm()),
        inviteLinkPanel(playground === undefined ? endpoint.address : roomAddress()),
        transferOutForm(endpoint),
      ),
      this.#main,
    );
  }

  /** Keeps the page in sync with the conversations and the connection state until the endpoint closes. */
  async run(): Promise<void> {
    const address = conversationFromUrl();
    if (this.#playground !== undefined) this.#show(roomAddress());
    else {
      this.#draw();
      showPane("list");
      this.element.querySelector("input")?.focus();
    }
    const stop = this.#conversations.subscribe(() => this.#showStatus());
    try {
      // Expected: the endpoint has closed. The reason is reported through `endpoint.closed`.
      await this.#conversations.load().catch(() => undefined);
      if (address !== undefined && address !== this.#shown?.address) void this.#startConversation(address);
      for await (const { kind } of this.#endpoint.events())
        if (kind === "connection" || kind === "missed") this.#showStatus();
    } finally {
      stop();
    }
  }

  #showStatus(): void {
    const { state, detail } = this.#endpoint.state.connection;
    this.#status.dataset["state"] = state;
    setText(this.#status, state);
    this.#status.title = detail ?? "";
    const unread = this.#conversations.get().conversations.reduce((sum, one) => sum + one.unread, 0);
    document.title = `${unread === 0 ? "" : `(${unread}) `}${this.#endpoint.name} · Conclave`;
  }

  #draw(): void {
    const onSelect = (address: Address) => this.#show(conversation(this.#endpoint, address).address);
    const labels = { ...labelsFor(this.#endpoint.name), noConversations: "No conversations yet." };
    this.#drawList(<ConversationList selected={this.#shown?.address} onSelect={onSelect} labels={labels} />);
    this.#drawChat(this.#shown?.chat());
  }

  /** Opens the conversation with the agents named in `text`, or shows an error. Returns whether it opened. */
  async #startConversation(text: string): Promise<boolean> {
    this.#lookup?.abort();
    const { signal } = (this.#lookup = new AbortController());
    try {
      const others = parseOtherMembers(text, this.#endpoint.name);
      const { address } = conversation(this.#endpoint, `group:${others.join()}`);
      if (!this.#conversations.get().conversations.some((known) => known.address === address)) {
        // What the user types during the lookup is not meant for the previous conversation.
        this.#chat.inert = true;
        const found = await Promise.all(others.map((name) => this.#endpoint.isRegistered(`agent:${name}`, { signal })));
        const unknown = others.filter((_, index) => !found[index]).join(" or ");
        if (unknown !== "")
          throw new Error(`There is no one called ${unknown}. Check the name, or open it in another window first.`);
      }
      this.#show(address);
      return true;
    } catch (failure) {
      if (signal.aborted) return false;
      this.#chat.inert = false;
      showFailure(failure);
      return false;
    }
  }

  #show(address: Address): void {
    this.#lookup?.abort();
    this.#chat.inert = false;
    const pane = this.#panes.get(address) ?? this.#createPane(address);
    if (pane !== this.#shown) this.#main.replaceChildren(this.#chat, pane.details);
    this.#chat.dataset["address"] = address;
    this.#shown = pane;
    setConversationInUrl(address);
    showPane("posts");
    this.#draw();
  }

  #createPane(address: Address): ConversationPane {
    const playground = address === roomAddress() ? this.#playground : undefined;
    const pane = new ConversationPane(this.#endpoint, address, playground, () => this.#draw());
    this.#panes.set(address, pane);
    return pane;
  }

  #newConversationForm(): HTMLElement {
    const input = element("input", {
      id: "members",
      required: true,
      autocomplete: "off",
      autocapitalize: "none",
      spellcheck: "false",
      "aria-describedby": "members-hint",
      "data-testid": "members-input",
    });
    const form = element(
      "form",
      { "data-testid": "members-form" },
      element("label", { for: "members" }, "Talk to"),
      element("div", { class: "row" }, input, element("button", { "data-testid": "members-submit" }, "Start")),
      element("p", { id: "members-hint", class: "hint" }, "One name, or several separated by commas."),
    );
    form.addEventListener("submit", async (event) => {
      event.preventDefault();
      clearFailure();
      if (await this.#startConversation(input.value)) input.value = "";
    });
    return form;
  }
}
