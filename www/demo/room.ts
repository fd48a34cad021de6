import type { Address, Endpoint } from "@conclave/client";
import { thread, threads } from "@conclave/client/app";

import { element, setText } from "../shared/dom.js";
import { addressOf, parseOthers } from "./addresses.js";
import { clearFailure, showFailure } from "./alert.js";
import { action, hint, section } from "./controls.js";
import { ConversationView } from "./conversation.js";
import { ConversationList, type Listed } from "./conversation_list.js";
import { invitation } from "./invite.js";
import { moveForm } from "./move.js";
import { showPane } from "./panes.js";
import { avatar, titleOf } from "./people.js";
import { ROLES, roomAddress } from "./playground/cast.js";
import { Experiments } from "./playground/experiments.js";
import type { Playground } from "./playground/playground.js";
import { conversationOfWindow, setConversationOfWindow } from "./remembered.js";
import { InvitationList } from "./invitations.js";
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
  readonly #invitations: InvitationList;
  readonly #list: ConversationList;
  readonly #main = element("div", { class: "selected" });
  readonly #threads: ReturnType<typeof threads>;
  /** The conversations that the user has opened. Each keeps its draft. */
  readonly #views = new Map<Address, ConversationView>();
  #shown: ConversationView | undefined;
  /** Aborted when the conversation is no longer shown. */
  #showing: AbortController | undefined;
  /** Aborted when the user chooses another conversation, so that a slow lookup does not replace it. */
  #lookup: AbortController | undefined;

  constructor(endpoint: Endpoint, playground: Playground | undefined) {
    this.#endpoint = endpoint;
    this.#playground = playground;
    this.#invitations = new InvitationList(endpoint, (address) => this.#show(address));
    this.#threads = threads(endpoint);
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

  /** Follows the threads and the endpoint's state until the endpoint closes. */
  async run(): Promise<void> {
    const address = conversationOfWindow();
    if (this.#playground !== undefined) this.#show(roomAddress());
    else {
      showPane("list");
      this.element.querySelector("input")?.focus();
    }
    const stop = this.#threads.subscribe(() => this.#render());
    try {
      // Expected: the endpoint has ended, and reports why.
      await this.#threads.load().catch(() => undefined);
      if (address !== undefined && address !== this.#shown?.address) void this.#begin(address);
      // A post's progress, and whether it was read, reach the page through the threads.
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
    this.#shown?.setNote(shown === undefined ? [] : [...keyWarnings(this.#endpoint, shown), ...this.#notesOf(shown)]);
  }

  /** The threads, after the opened ones that are empty or blocked. A waiting invitation is in the list of invitations. */
  #listed(): Listed[] {
    const waiting = this.#endpoint.state.invitations.map(({ address }) => address);
    const stored = (this.#threads.get() ?? []) as readonly Listed[];
    const opened = [...this.#views.keys()].filter((address) => !stored.some((one) => one.address === address));
    return [
      ...opened.map((address) => ({ address, last: thread(this.#endpoint, address).get().rows.at(-1), unread: 0 })),
      ...stored.filter(({ address }) => !waiting.includes(address)),
    ];
  }

  /** Returns why a conversation is blocked and which members it waits for, if any. */
  #notesOf(shown: Address): string[] {
    const { connection, conversations, recoveries, stalls } = this.#endpoint.state;
    // A running experiment has its own explanation.
    const playground = shown === roomAddress() ? this.#playground : undefined;
    if (playground?.link.isCut) return [];
    if (connection.state === "offline")
      return ["The server cannot be reached. Your posts are kept here, and sent when it is back."];
    if (playground !== undefined && playground.present.size < ROLES.length) return [];
    const conversation = conversations.find(({ address }) => address === shown);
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
      if (!this.#threads.get()?.some((known) => known.address === address)) {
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
    this.#showing?.abort();
    void view.open((this.#showing = new AbortController()).signal);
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
