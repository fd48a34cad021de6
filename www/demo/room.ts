import type { Address, Endpoint } from "@conclave/client";
import { conversation, conversations } from "@conclave/client/app";

import { element, setText } from "../shared/dom.js";
import { parseOthers } from "./addresses.js";
import { clearFailure, showFailure } from "./alert.js";
import { action, hint, section } from "./controls.js";
import { ConversationPane } from "./conversation_pane.js";
import { ConversationList, type ListedConversation } from "./conversation_list.js";
import { invitation } from "./invite.js";
import { moveForm } from "./move.js";
import { showPane } from "./panes.js";
import { avatar } from "./people.js";
import { roomAddress } from "./playground/cast.js";
import type { Playground } from "./playground/playground.js";
import { conversationOfWindow, setConversationOfWindow } from "./remembered.js";
import { InvitationList } from "./invitations.js";

/** The page of an open agent: the conversation list and the selected conversation. */
export class Room {
  readonly element: HTMLElement;
  readonly #status = element(
    "span",
    { class: "connection hint", role: "status", "data-testid": "connection" },
    "connecting",
  );
  readonly #endpoint: Endpoint;
  readonly #playground: Playground | undefined;
  readonly #invitations: InvitationList;
  readonly #list: ConversationList;
  readonly #main = element("div", { class: "selected" });
  readonly #conversations: ReturnType<typeof conversations>;
  /** The conversations that the user has opened. Each keeps its draft. */
  readonly #panes = new Map<Address, ConversationPane>();
  #shown: ConversationPane | undefined;
  /** Aborted when the conversation is no longer shown. */
  #showing: AbortController | undefined;
  /** Aborted when the user chooses another conversation, so that a slow lookup does not replace it. */
  #lookup: AbortController | undefined;

  constructor(endpoint: Endpoint, playground: Playground | undefined) {
    this.#endpoint = endpoint;
    this.#playground = playground;
    this.#invitations = new InvitationList(endpoint, (address) => this.#show(address));
    this.#conversations = conversations(endpoint);
    this.#list = new ConversationList(endpoint.name, (address) => this.#show(address));
    const advice = hint(
      "Choose a conversation, enter a name under “Talk to”, or open a second window and be both people.",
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
          avatar(endpoint.name, "You"),
          who,
          action("Leave", "leave", () => endpoint.close()),
        ),
        section("Conversations", this.#list.element, this.#beginForm()),
        this.#invitations.element,
        invitation(playground === undefined ? endpoint.address : roomAddress()),
        moveForm(endpoint),
      ),
      this.#main,
    );
  }

  /** Follows the conversations and the endpoint's state until the endpoint closes. */
  async run(): Promise<void> {
    const address = conversationOfWindow();
    if (this.#playground !== undefined) this.#show(roomAddress());
    else {
      showPane("list");
      this.element.querySelector("input")?.focus();
    }
    const stop = this.#conversations.subscribe(() => this.#render());
    try {
      // Expected: the endpoint has ended, and reports why.
      await this.#conversations.load().catch(() => undefined);
      if (address !== undefined && address !== this.#shown?.address) void this.#begin(address);
      // A post's progress, and whether it was read, reach the page through the list.
      for await (const { kind } of this.#endpoint.events())
        if (kind !== "post" && kind !== "value" && kind !== "acknowledgment") this.#render();
    } finally {
      stop();
      this.#showing?.abort();
    }
  }

  #render(): void {
    const { state, detail } = this.#endpoint.state.connection;
    this.#status.dataset["state"] = state;
    setText(this.#status, state);
    this.#status.title = detail ?? "";
    void this.#invitations.refresh();
    const shown = this.#shown?.address;
    const listed = this.#listed();
    this.#list.render(listed, shown);
    const unread = listed.reduce((sum, one) => sum + one.unread, 0);
    document.title = `${unread === 0 ? "" : `(${unread}) `}${this.#endpoint.name} · Conclave`;
    this.#shown?.showNote();
  }

  /** The conversations, after the opened ones that are empty or blocked. A waiting invitation is in the list of invitations. */
  #listed(): ListedConversation[] {
    const waiting = this.#endpoint.state.invitations.map(({ address }) => address);
    const stored = this.#conversations.get().conversations;
    const opened = [...this.#panes.keys()].filter((address) => !stored.some((one) => one.address === address));
    return [
      ...opened.map((address) => ({
        address,
        last: conversation(this.#endpoint, address).get().rows.at(-1),
        unread: 0,
      })),
      ...stored.filter(({ address }) => !waiting.includes(address)),
    ];
  }

  /** Opens the conversation with the agents named in `text`, or shows an error. Returns whether it opened. */
  async #begin(text: string): Promise<boolean> {
    this.#lookup?.abort();
    const { signal } = (this.#lookup = new AbortController());
    try {
      const others = parseOthers(text, this.#endpoint.name);
      const { address } = conversation(this.#endpoint, `group:${others.join()}`);
      if (!this.#conversations.get().conversations.some((known) => known.address === address)) {
        const found = await Promise.all(others.map((name) => this.#endpoint.isRegistered(`agent:${name}`, { signal })));
        const unknown = others.filter((_, index) => !found[index]).join(" or ");
        if (unknown !== "")
          throw new Error(`There is no agent called ${unknown}. Check the name, or open it in another window first.`);
      }
      this.#show(address);
      return true;
    } catch (failure) {
      if (!signal.aborted) showFailure(failure);
      return false;
    }
  }

  #show(address: Address): void {
    this.#lookup?.abort();
    const pane = this.#panes.get(address) ?? this.#createPane(address);
    if (pane !== this.#shown) this.#main.replaceChildren(...pane.panes);
    this.#shown = pane;
    setConversationOfWindow(address);
    showPane("posts");
    this.#showing?.abort();
    void pane.open((this.#showing = new AbortController()).signal);
    this.#render();
  }

  #createPane(address: Address): ConversationPane {
    const playground = address === roomAddress() ? this.#playground : undefined;
    const pane = new ConversationPane(this.#endpoint, address, playground);
    this.#panes.set(address, pane);
    return pane;
  }

  #beginForm(): HTMLElement {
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
      element("div", { class: "row" }, input, element("button", { "data-testid": "members-submit" }, "Begin")),
      element("p", { id: "members-hint", class: "hint" }, "One name, or several with commas between them."),
    );
    form.addEventListener("submit", async (event) => {
      event.preventDefault();
      clearFailure();
      if (await this.#begin(input.value)) input.value = "";
    });
    return form;
  }
}
