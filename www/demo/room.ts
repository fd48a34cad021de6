import { type Address, type Conversation, type Endpoint, type EndpointEvent, ListenError } from "@conclave/client";

import { element, setText } from "../shared/dom.js";
import { addressOf, parseOthers } from "./addresses.js";
import { clearFailure, showFailure } from "./alert.js";
import { action, hint, section } from "./controls.js";
import { ConversationView } from "./conversation.js";
import { ConversationList } from "./conversation_list.js";
import { invitation } from "./invite.js";
import { moveForm } from "./move.js";
import { showPane } from "./panes.js";
import { avatar, titleOf } from "./people.js";
import { ROLES, roomAddress } from "./playground/cast.js";
import { Experiments } from "./playground/experiments.js";
import type { Playground } from "./playground/playground.js";
import { conversationOfWindow, setConversationOfWindow } from "./remembered.js";
import { RequestList } from "./requests.js";
import { keyWarnings } from "./safety.js";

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
  readonly #requests: RequestList;
  readonly #list: ConversationList;
  readonly #main = element("div", { class: "selected" });
  readonly #unread = new Map<Address, number>();
  /** The conversations that the user has opened. Each keeps its draft. */
  readonly #views = new Map<Address, ConversationView>();
  #conversations: readonly Conversation[] = [];
  #shown: ConversationView | undefined;
  /** Aborted when the user chooses another conversation, so that a slow lookup does not replace it. */
  #lookup: AbortController | undefined;

  constructor(endpoint: Endpoint, playground: Playground | undefined) {
    this.#endpoint = endpoint;
    this.#playground = playground;
    this.#requests = new RequestList(endpoint, (address) => this.#show(address));
    this.#list = new ConversationList(endpoint, (address) => this.#show(address));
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
        this.#requests.element,
        invitation(playground === undefined ? endpoint.address : roomAddress()),
        moveForm(endpoint),
      ),
      this.#main,
    );
  }

  /** Renders the current state and applies events until the endpoint closes. */
  async run(): Promise<void> {
    const address = conversationOfWindow();
    if (this.#playground !== undefined) this.#show(roomAddress());
    else {
      showPane("list");
      this.element.querySelector("input")?.focus();
    }
    await this.#reload();
    if (address !== undefined && address !== this.#shown?.address) void this.#begin(address);
    const onVisible = (): void => {
      if (!document.hidden && this.#shown !== undefined && this.#unread.has(this.#shown.address))
        this.#show(this.#shown.address);
    };
    document.addEventListener("visibilitychange", onVisible);
    for await (const event of this.#endpoint.events()) this.#take(event);
    document.removeEventListener("visibilitychange", onVisible);
  }

  #take(event: EndpointEvent): void {
    switch (event.kind) {
      case "connection":
        this.#status.dataset["state"] = event.state;
        setText(this.#status, event.state);
        this.#status.title = event.detail ?? "";
        this.#render();
        break;
      case "role":
        // The window that was receiving the messages may have closed.
        if (event.role !== "waiting") void this.#takeMessages();
        break;
      case "request":
      case "share":
      case "member-full":
        void this.#requests.refresh();
        break;
      case "conversation":
        void this.#reload();
        break;
      case "key-change":
      case "recovery":
      case "stall":
        this.#render();
        break;
      case "post":
        if (this.#shown?.address === event.address) this.#shown.advance(event);
        if (event.stage === "certified") void this.#reload();
        break;
    }
  }

  /** Shows each message or counts it as unread, then acknowledges it. A reload reads it from the store. */
  async #takeMessages(): Promise<void> {
    try {
      for await (const { message, acknowledge } of this.#endpoint.messages({ takeOver: true })) {
        const isShown = this.#shown?.address === message.address;
        if (isShown) await this.#shown?.refresh();
        if (!isShown || document.hidden) {
          this.#unread.set(message.address, (this.#unread.get(message.address) ?? 0) + 1);
        }
        await this.#reload();
        await acknowledge();
      }
    } catch (failure) {
      if (!(failure instanceof ListenError)) showFailure(failure);
    }
  }

  async #reload(): Promise<void> {
    void this.#requests.refresh();
    try {
      this.#conversations = await this.#endpoint.conversations();
    } catch {
      // The endpoint has closed, so this page is about to be replaced.
      return;
    }
    this.#render();
  }

  #render(): void {
    const shown = this.#shown?.address;
    this.#list.render(this.#conversations, shown, this.#unread);
    const unread = [...this.#unread.values()].reduce((sum, count) => sum + count, 0);
    document.title = `${unread === 0 ? "" : `(${unread}) `}${this.#endpoint.name} · Conclave`;
    this.#shown?.setNote(shown === undefined ? [] : [...keyWarnings(this.#endpoint, shown), ...this.#notesOf(shown)]);
  }

  /** Returns why a conversation is blocked and which members it waits for, if any. */
  #notesOf(shown: Address): string[] {
    const { connection, recoveries, stalls } = this.#endpoint.state;
    // A running experiment has its own explanation.
    const playground = shown === roomAddress() ? this.#playground : undefined;
    if (playground?.link.isCut) return [];
    if (connection.state === "offline")
      return ["The server cannot be reached. Your posts are kept here, and sent when it is back."];
    if (playground !== undefined && playground.present.size < ROLES.length) return [];
    const conversation = this.#conversations.find(({ address }) => address === shown);
    const waits = [...recoveries, ...stalls].find(({ address }) => address === shown)?.waits;
    const whom = waits?.missing.map((address) => titleOf(address, this.#endpoint.name)).join(", ");
    return [conversation?.detail && `Paused: ${conversation.detail}.`, whom && `Waiting for ${whom}.`].filter(
      (note): note is string => Boolean(note),
    );
  }

  /** Opens the conversation with the agents named in `text`, or shows an error. Returns whether it opened. */
  async #begin(text: string): Promise<boolean> {
    this.#lookup?.abort();
    const { signal } = (this.#lookup = new AbortController());
    try {
      const others = parseOthers(text, this.#endpoint.name);
      const address = addressOf(others, this.#endpoint.name);
      if (!this.#conversations.some((known) => known.address === address)) {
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
    const view = this.#views.get(address) ?? this.#createView(address);
    if (view !== this.#shown) this.#main.replaceChildren(...view.panes);
    this.#shown = view;
    setConversationOfWindow(address);
    showPane("posts");
    void view.open(this.#unread.get(address) ?? 0);
    this.#unread.delete(address);
    this.#render();
  }

  #createView(address: Address): ConversationView {
    const playground = address === roomAddress() ? this.#playground : undefined;
    const view = new ConversationView(this.#endpoint, address, playground && new Experiments(playground));
    this.#views.set(address, view);
    return view;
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
