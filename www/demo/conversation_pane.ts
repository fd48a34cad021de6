import type { Address, ConclaveError, Endpoint, HistoryEntry } from "@conclave/client";
import { verify } from "@conclave/client/verify";
import { conversation, type ConversationView, type Row } from "@conclave/client/app";

import { element, setText } from "../shared/dom.js";
import { othersIn } from "./addresses.js";
import { endFailure, showFailure } from "./alert.js";
import { Composer } from "./composer.js";
import { hint } from "./controls.js";
import { Details } from "./details.js";
import { warnUnlessClosed } from "./log.js";
import { paneButton } from "./panes.js";
import { avatar, labelOf, titleOf } from "./people.js";
import { ROLES } from "./playground/cast.js";
import { Experiments } from "./playground/experiments.js";
import type { Playground } from "./playground/playground.js";
import { SUGGESTIONS } from "./playground/scripts.js";
import { PostView } from "./post.js";
import { keyWarnings } from "./safety.js";
import { Timeline } from "./timeline.js";

/** Votes that arrive after the certificate change no row. So the circles of this many posts are read once more, this much later. */
const LATE_VOTES = { posts: 4, afterMs: 1_500 };

/** Shows one conversation: its posts, the form for a new post, and its details. Start at `#render`. */
export class ConversationPane {
  readonly panes: readonly HTMLElement[];
  readonly address: Address;
  readonly #endpoint: Endpoint;
  readonly #conversation: ConversationView;
  readonly #playground: Playground | undefined;
  readonly #members: readonly string[];
  /** The posts on the page, by the keys of their rows. */
  #views = new Map<string, PostView>();
  readonly #note = element("p", { role: "status", "data-testid": "conversation-note" });
  readonly #announcement = element("p", { role: "status", class: "visually-hidden" });
  readonly #timeline: Timeline;
  readonly #composer: Composer;
  readonly #details: Details;
  /** While `opening`, the rows may be those of an earlier visit. `returning` lasts until the user can see the new ones. */
  #phase: "opening" | "returning" | "reading" = "opening";
  #lateVotesTimer: number | undefined;
  /** The error of the snapshot that was rendered last. */
  #error: ConclaveError | undefined;

  /** `playground` is given for the playground's room. */
  constructor(endpoint: Endpoint, address: Address, playground: Playground | undefined) {
    const experiments = playground && new Experiments(playground);
    this.#playground = playground;
    this.#endpoint = endpoint;
    this.#conversation = conversation(endpoint, address);
    this.address = address;
    this.#members = [endpoint.name, ...othersIn(address, endpoint.name)];
    this.#timeline = new Timeline(this.#introduction(experiments !== undefined), () => this.#conversation.loadOlder());
    this.#details = new Details(endpoint, this.#conversation, this.#members, experiments);
    const signatures = element("input", { type: "checkbox", class: "signatures", "data-testid": "show-signatures" });
    this.#composer = new Composer(
      (text, options) => {
        this.#timeline.follow();
        return this.#conversation.send(text, options);
      },
      () => [...this.#views.values()].filter((view) => !this.#timeline.isUnseen(view.element)).map(({ row }) => row),
      experiments === undefined ? [] : SUGGESTIONS,
      [element("label", { class: "hint" }, signatures, "Show signatures"), experiments?.slowMotion],
    );
    if (experiments !== undefined) {
      experiments.onRemark = (remark) => {
        this.#timeline.remark(remark);
        // A member that returns signs the posts that it has missed.
        this.#expectLateVotes();
      };
    }
    const size = this.#members.length;
    const quorum = size - Math.floor((size - 1) / 3);
    const title = element("h2", { id: "conversation-title" }, titleOf(address, endpoint.name));
    const posts = element(
      "section",
      {
        id: "posts-pane",
        tabindex: "-1",
        "aria-labelledby": title.id,
        "data-testid": "conversation",
        "data-address": address,
      },
      element(
        "div",
        { class: "bar" },
        paneButton("list", element("span", { class: "visually-hidden" }, "Conversations")),
        element("div", {}, title, hint(`Posts need ${quorum} of ${size} members`)),
        paneButton("details", experiments === undefined ? "Details" : "Experiments"),
      ),
      this.#timeline.element,
      element("div", { class: "banner" }, this.#note),
      experiments?.banner,
      this.#composer.element,
      this.#announcement,
    );
    this.panes = [posts, this.#details.element];
  }

  /** Call this when the panes are on the page. They follow the conversation until the signal aborts. */
  async open(signal: AbortSignal): Promise<void> {
    const render = () => this.#render();
    document.addEventListener("visibilitychange", render, { signal });
    this.#composer.focus();
    this.#timeline.follow();
    this.#phase = "opening";
    signal.addEventListener("abort", this.#conversation.subscribe(render));
    await this.#conversation.load();
    if (signal.aborted) return;
    this.#phase = "returning";
    render();
  }

  /** Shows warnings, why the conversation is blocked, and for whom it waits. Call it when the endpoint's state changes. */
  showNote(): void {
    setText(this.#note, [...keyWarnings(this.#endpoint, this.address), ...this.#obstacles()].join(" "));
  }

  #obstacles(): string[] {
    const { connection, conversations } = this.#endpoint.state;
    // A running experiment has its own explanation.
    if (this.#playground?.link.isCut) return [];
    if (connection.isStorageFull) return ["The browser's storage is full. The demo goes on when there is room."];
    if (connection.state === "offline") return ["The server cannot be reached. Your posts are sent when it is back."];
    if (this.#playground !== undefined && this.#playground.present.size < ROLES.length) return [];
    const pause = conversations.find(({ address }) => address === this.address)?.detail;
    const awaited = this.#conversation.get().members.filter(({ isAwaited }) => isAwaited);
    const whom = awaited.map(({ agent }) => titleOf(agent, this.#endpoint.name)).join(", ");
    return [...(pause ? [`Paused: ${pause}.`] : []), ...(whom ? [`Waiting for ${whom}.`] : [])];
  }

  #render(): void {
    const { rows, hasOlder, error } = this.#conversation.get();
    if (error !== undefined) showFailure(error);
    else if (this.#error !== undefined) endFailure(this.#error);
    this.#error = error;
    this.showNote();
    this.#views = new Map(rows.map((row) => [row.key, this.#viewOf(row, rows)]));
    const views = [...this.#views.values()];
    this.#timeline.show(
      views.map((view) => view.element),
      hasOlder,
      this.#phase !== "reading",
    );
    if (rows.some(({ status }) => status === "certified")) this.#details.offerHistory();
    this.#expectLateVotes();
    if (this.#phase === "opening") return;
    if (this.#phase === "returning" && !document.hidden)
      this.#timeline.markUnread(views.find(({ row }) => row.isUnread)?.element);
    this.#phase = document.hidden ? "returning" : "reading";
    if (!document.hidden) this.#conversation.markRead(rows).catch(warnUnlessClosed);
  }

  #viewOf(row: Row, rows: readonly Row[]): PostView {
    const known = this.#views.get(row.key);
    if (row.mine && known !== undefined && known.row.status !== row.status)
      setText(this.#announcement, row.status === "certified" ? "Your post is certified." : "");
    const view = known ?? new PostView(this.#endpoint, row, this.#members, (entry) => this.#prove(entry));
    if (known?.row !== row) view.update(row, rows);
    return view;
  }

  #expectLateVotes(): void {
    clearTimeout(this.#lateVotesTimer);
    this.#lateVotesTimer = setTimeout(() => this.#readLateVotes().catch(warnUnlessClosed), LATE_VOTES.afterMs);
  }

  async #readLateVotes(): Promise<void> {
    const views = [...this.#views.values()].filter(({ row }) => row.entry !== undefined).slice(-LATE_VOTES.posts);
    const after = views[0]?.row.entry?.position;
    if (after === undefined) return;
    for await (const entry of this.#endpoint.history(this.address, { after }))
      views.find(({ row }) => row.hash === entry.hash)?.showSigners(entry);
  }

  /** Exports one post's proof and verifies it as a third party would. */
  async #prove({ postId, author }: HistoryEntry) {
    const { file } = await this.#endpoint.proof(this.address, postId, { author });
    return verify(file, await this.#endpoint.registryKey(), { excerpt: true });
  }

  #introduction(isPlayground: boolean): HTMLElement {
    const text = isPlayground
      ? "Ada and Ben follow a script, and Tally is a small program. They run in this browser, each with its own key and history, and talk through the real server."
      : "The conversation begins here. The others can read your posts at their next visit. The first is certified when every member has signed it.";
    const waiting = isPlayground ? element("p", { class: "waiting" }, "Ada’s first post is on its way…") : null;
    const faces = this.#members.map((name) => avatar(name, labelOf(name, this.#endpoint.name)));
    return element("div", { class: "introduction" }, element("div", { class: "faces" }, ...faces), hint(text), waiting);
  }
}
