import { type Address, type Endpoint, type HistoryEntry, type Post, type PostEvent, verify } from "@conclave/client";

import { element, setText } from "../shared/dom.js";
import { othersIn } from "./addresses.js";
import { showFailure } from "./alert.js";
import { Composer, say } from "./composer.js";
import { hint } from "./controls.js";
import { Details } from "./details.js";
import { paneButton } from "./panes.js";
import { avatar, labelOf, titleOf } from "./people.js";
import type { Experiments } from "./playground/experiments.js";
import { SUGGESTIONS } from "./playground/scripts.js";
import { keyOf, ofEntry, ofEvent, type PostState, PostView } from "./post.js";
import { Timeline } from "./timeline.js";

/** Votes that arrive after the certificate cause no event. So this many posts are read once more, this much later. */
const LATE_VOTES = { posts: 4, afterMs: 1_500 };

/** Shows one conversation: its posts, the form for a new post, and its details. */
export class ConversationView {
  readonly panes: readonly HTMLElement[];
  readonly address: Address;
  readonly #endpoint: Endpoint;
  readonly #members: readonly string[];
  readonly #views = new Map<string, PostView>();
  readonly #byHash = new Map<string, Post>();
  readonly #find = (hash: string): Post | undefined => this.#byHash.get(hash);
  readonly #note = element("p", { role: "status", "data-testid": "conversation-note" });
  readonly #announcement = element("p", { role: "status", class: "visually-hidden" });
  readonly #timeline: Timeline;
  readonly #composer: Composer;
  readonly #details: Details;
  /** The number of certified posts that are shown. */
  #certified = 0;
  #reading = Promise.resolve();
  #isReadQueued = false;
  #lateVotesTimer: number | undefined;

  /** `experiments` is given for the playground's room. */
  constructor(endpoint: Endpoint, address: Address, experiments: Experiments | undefined) {
    this.#endpoint = endpoint;
    this.address = address;
    this.#members = [endpoint.name, ...othersIn(address, endpoint.name)];
    this.#timeline = new Timeline(this.#introduction(experiments !== undefined));
    this.#details = new Details(endpoint, address, this.#members, experiments);
    const send = (text: string, after: string | null): Promise<void> => {
      this.#timeline.follow();
      return say(endpoint, address, text, after);
    };
    this.#composer = new Composer(
      send,
      () => this.#timeline.lastOfOthers(),
      experiments === undefined ? [] : SUGGESTIONS,
      experiments?.slowMotion,
    );
    if (experiments !== undefined) {
      experiments.onRemark = (remark) => {
        this.#timeline.remark(remark);
        this.#timeline.follow();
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

  /** Call this when the panes are on the page. Loads the history, then adds the posts that were already pending. */
  async open(unread: number): Promise<void> {
    this.#composer.focus();
    this.#timeline.follow();
    this.#timeline.setLoading(true);
    await this.refresh();
    for (const post of this.#endpoint.state.posts) if (post.address === this.address) this.advance(post);
    this.#timeline.markUnread(unread);
    this.#timeline.setLoading(false);
  }

  /** Shows why the conversation is blocked. An empty list hides the note. */
  setNote(notes: readonly string[]): void {
    setText(this.#note, notes.join(" "));
  }

  /** Reads the new certified posts. Calls made during a read are merged into one further read. */
  refresh(): Promise<void> {
    if (!this.#isReadQueued) this.#reading = this.#reading.then(() => this.#read()).catch(showFailure);
    this.#isReadQueued = true;
    return this.#reading;
  }

  /** Shows the progress of a post. */
  advance(event: PostEvent): void {
    this.#show(ofEvent(event));
    if (event.author === this.#endpoint.address)
      setText(this.#announcement, event.stage === "certified" ? "Your post is certified." : "");
    if (event.stage === "certified") void this.refresh();
  }

  async #read(): Promise<void> {
    this.#isReadQueued = false;
    const posts = (await this.#endpoint.conversations()).find(({ address }) => address === this.address)?.posts ?? 0;
    if (posts <= this.#certified) return;
    for await (const entry of this.#endpoint.history(this.address, { after: this.#certified })) {
      this.#timeline.settle(this.#show(ofEntry(entry)).element);
      this.#certified += 1;
    }
    this.#details.offerHistory();
    this.#expectLateVotes();
  }

  #expectLateVotes(): void {
    clearTimeout(this.#lateVotesTimer);
    // The endpoint may have closed by then.
    this.#lateVotesTimer = setTimeout(() => this.#readLateVotes().catch(() => undefined), LATE_VOTES.afterMs);
  }

  async #readLateVotes(): Promise<void> {
    const after = Math.max(this.#certified - LATE_VOTES.posts, 0);
    for await (const entry of this.#endpoint.history(this.address, { after }))
      this.#views.get(keyOf(entry))?.update(ofEntry(entry), this.#find);
  }

  #show(post: PostState): PostView {
    let view = this.#views.get(keyOf(post));
    if (view === undefined) {
      view = new PostView(post, this.#members, this.#endpoint.name, (entry) => this.#prove(entry));
      this.#views.set(keyOf(post), view);
      this.#timeline.add(view.element);
    }
    this.#byHash.set(post.hash, post);
    view.update(post, this.#find);
    return view;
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
