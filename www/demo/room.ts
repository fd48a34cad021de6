import { type Address, type Conversation, type Endpoint, type EndpointEvent, ListenError } from "@conclave/client";

import { addressOf, parseOthers, titleOf } from "./addresses.js";
import { clearFailure, showFailure } from "./alert.js";
import { ConversationView } from "./conversation.js";
import { element, setText } from "../shared/dom.js";
import { moveForm } from "./move.js";
import { conversationOfWindow, setConversationOfWindow } from "./remembered.js";
import { RequestList } from "./requests.js";
import { keyWarnings } from "./safety.js";

/** The page of an open agent: the conversation list and the selected conversation. */
export class Room {
  readonly element: HTMLElement;
  readonly status = element("span", { class: "connection", role: "status", "data-testid": "connection" }, "connecting");
  readonly #endpoint: Endpoint;
  readonly #requests: RequestList;
  readonly #items = element("ul", { "data-testid": "conversations" });
  readonly #main = element("div");
  readonly #unread = new Map<string, number>();
  #conversations: readonly Conversation[] = [];
  #shown: ConversationView | undefined;
  /** Aborted when the user chooses another conversation, so that a slow lookup does not replace it. */
  #lookup: AbortController | undefined;

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    this.#requests = new RequestList(endpoint);
    this.#main.append(
      element("p", { class: "quiet" }, "Choose a conversation, or begin one by naming who it is with."),
    );
    this.element = element(
      "div",
      { class: "room" },
      element(
        "nav",
        { "aria-label": "Conversations" },
        element("h2", {}, "Conversations"),
        this.#items,
        this.#beginForm(),
        this.#requests.element,
        moveForm(endpoint),
      ),
      this.#main,
    );
  }

  /** Renders the current state and applies events until the endpoint closes. */
  async run(): Promise<void> {
    await this.#reload();
    const address = conversationOfWindow();
    if (address !== undefined) void this.#begin(address);
    for await (const event of this.#endpoint.events()) this.#take(event);
  }

  #take(event: EndpointEvent): void {
    switch (event.kind) {
      case "connection":
        this.status.dataset["state"] = event.state;
        setText(this.status, event.state);
        this.status.title = event.detail ?? "";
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
      for await (const { message, acknowledge } of this.#endpoint.messages()) {
        if (this.#shown?.address === message.address) {
          await this.#shown.refresh();
        } else {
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
    const addresses: Address[] = this.#conversations.map((conversation) => conversation.address);
    const shown = this.#shown?.address;
    if (shown !== undefined && !addresses.includes(shown)) addresses.unshift(shown);
    const focused = document.activeElement?.getAttribute("data-address");
    this.#items.replaceChildren(...addresses.map((address) => this.#item(address, address === shown)));
    if (focused !== null && focused !== undefined) {
      this.#items.querySelector<HTMLElement>(`[data-address="${CSS.escape(focused)}"]`)?.focus();
    }
    this.#shown?.setNote(shown === undefined ? [] : [...keyWarnings(this.#endpoint, shown), ...this.#notesOf(shown)]);
  }

  /** Returns why a conversation is blocked and which members it waits for, if any. */
  #notesOf(shown: Address): string[] {
    const { recoveries, stalls } = this.#endpoint.state;
    const conversation = this.#conversations.find(({ address }) => address === shown);
    const waits = [...recoveries, ...stalls].find(({ address }) => address === shown)?.waits;
    const whom = waits?.missing.map((address) => titleOf(address, this.#endpoint.name)).join(", ");
    return [conversation?.detail, whom && `it waits for ${whom}`].filter((note) => typeof note === "string");
  }

  #item(address: Address, isShown: boolean): HTMLElement {
    const unread = this.#unread.get(address) ?? 0;
    const badge = unread === 0 ? null : element("span", { class: "badge", "aria-label": `${unread} unread` }, String(unread));
    const button = element(
      "button",
      {
        type: "button",
        "data-testid": "conversation-item",
        "data-address": address,
        "aria-current": isShown ? "true" : undefined,
      },
      titleOf(address, this.#endpoint.name),
      badge,
    );
    button.addEventListener("click", () => this.#show(address));
    return element("li", {}, button);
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
        if (unknown !== "") throw new Error(`There is no agent called ${unknown}. Check the name, or open it in another window first.`);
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
    if (this.#shown?.address !== address) {
      this.#shown = new ConversationView(this.#endpoint, address);
      this.#main.replaceChildren(this.#shown.element);
      setConversationOfWindow(address);
      void this.#showOpenPosts(this.#shown);
    }
    this.#unread.delete(address);
    this.#render();
    this.#shown.focus();
  }

  /** Loads the history, then adds the posts that were already pending. */
  async #showOpenPosts(view: ConversationView): Promise<void> {
    await view.refresh();
    for (const post of this.#endpoint.state.posts) {
      if (post.address === view.address) view.advance(post);
    }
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
