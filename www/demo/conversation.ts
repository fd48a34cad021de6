import { type Address, type Endpoint, type HistoryEntry, type PostEvent, SendError, verify } from "@conclave/client";

import { titleOf } from "./addresses.js";
import { clearFailure, showFailure } from "./alert.js";
import { download, element, setText } from "../shared/dom.js";
import { keyOf, ofEntry, ofEvent, type PostState, PostView } from "./post.js";
import { safetyPanel } from "./safety.js";

/** The `keyCode` of a key that an input method has handled (UI Events, "Legacy key models"). */
const INPUT_METHOD_KEY_CODE = 229;

/** Safari ends a composition before the `keydown` of the Enter that ended it, so `isComposing` alone misses that key. */
function isFromInputMethod(event: KeyboardEvent): boolean {
  return event.isComposing || event.keyCode === INPUT_METHOD_KEY_CODE;
}

/** Shows one conversation: its certified posts, its pending posts, and the form for a new post. */
export class ConversationView {
  readonly element: HTMLElement;
  readonly address: Address;
  readonly #endpoint: Endpoint;
  readonly #views = new Map<string, PostView>();
  readonly #list = element("ol", { class: "posts", "data-testid": "posts" });
  readonly #empty = element("p", { class: "quiet" }, "No posts yet. Say something.");
  readonly #note = element("p", { class: "note", hidden: true, "data-testid": "conversation-note" });
  readonly #download = element(
    "button",
    { type: "button", hidden: true, "data-testid": "export" },
    "Download the history",
  );
  readonly #input: HTMLTextAreaElement;
  readonly #form: HTMLFormElement;
  #reading = false;
  #stale = false;

  constructor(endpoint: Endpoint, address: Address) {
    this.#endpoint = endpoint;
    this.address = address;
    this.#input = element("textarea", {
      id: "post",
      rows: "2",
      required: true,
      dir: "auto",
      "aria-describedby": "post-hint",
      "data-testid": "post-input",
    });
    this.#form = element(
      "form",
      { class: "composer", "data-testid": "post-form" },
      element("label", { for: "post" }, "Your post"),
      element("div", { class: "row" }, this.#input, element("button", { class: "main", "data-testid": "post-submit" }, "Send")),
      element("p", { id: "post-hint", class: "hint" }, "Enter sends, Shift and Enter begin a new line."),
    );
    this.#form.addEventListener("submit", (event) => {
      event.preventDefault();
      this.#send();
    });
    this.#input.addEventListener("keydown", (event) => {
      if (event.key === "Enter" && !event.shiftKey && !isFromInputMethod(event)) {
        event.preventDefault();
        this.#send();
      }
    });
    this.#download.addEventListener("click", () => void this.#save().catch(showFailure));
    this.element = element(
      "section",
      { class: "conversation", "aria-labelledby": "conversation-title", "data-testid": "conversation", "data-address": address },
      element("h2", { id: "conversation-title" }, titleOf(address, endpoint.name)),
      safetyPanel(endpoint, address),
      this.#note,
      this.#empty,
      // Screen readers announce new posts, but not their progress.
      element("div", { role: "log", "aria-label": "Posts", "aria-relevant": "additions" }, this.#list),
      this.#form,
      this.#download,
    );
  }

  focus(): void {
    this.#input.focus();
  }

  /** Shows why the conversation is blocked. An empty list hides the note. */
  setNote(notes: readonly string[]): void {
    this.#note.hidden = notes.length === 0;
    setText(this.#note, notes.join("; "));
  }

  /** Reloads the certified history. Calls made during a reload are merged into one further reload. */
  async refresh(): Promise<void> {
    this.#stale = true;
    if (this.#reading) return;
    this.#reading = true;
    try {
      while (this.#stale) {
        this.#stale = false;
        const known = (await this.#endpoint.conversations()).some(({ address }) => address === this.address);
        const posts: PostState[] = [];
        if (known) for await (const entry of this.#endpoint.history(this.address)) posts.push(ofEntry(entry));
        this.#download.hidden = posts.length === 0;
        for (const post of posts) this.#show(post);
        posts.forEach((post, place) => this.#put(post, place));
      }
    } catch (failure) {
      showFailure(failure);
    } finally {
      this.#reading = false;
    }
  }

  /** Shows the progress of a post. */
  advance(event: PostEvent): void {
    this.#show(ofEvent(event));
    if (event.stage === "certified") void this.refresh();
  }

  #show(post: PostState): void {
    // Scroll to the end only if the user was already there.
    const isAtEnd = this.#form.getBoundingClientRect().top < window.innerHeight;
    this.#place(post);
    if (isAtEnd) this.#form.scrollIntoView({ block: "nearest" });
  }

  #place(post: PostState): void {
    const shown = this.#views.get(keyOf(post));
    if (shown !== undefined) {
      // Ignore late progress events for a certified post.
      if (post.entry !== undefined || shown.element.dataset["stage"] !== "certified") shown.update(post);
      return;
    }
    const view = new PostView(post, this.#endpoint.name, (entry) => this.#prove(entry));
    this.#views.set(keyOf(post), view);
    this.#empty.hidden = true;
    this.#list.append(view.element);
  }

  /** Moves a certified post to its position in the history, above pending posts, unless it is already there. */
  #put(post: PostState, place: number): void {
    const node = this.#views.get(keyOf(post))?.element;
    const there = this.#list.children[place];
    if (node !== undefined && there !== node) this.#list.insertBefore(node, there ?? null);
  }

  /** Exports one post's proof and verifies it as a third party would. */
  async #prove({ postId, author }: HistoryEntry) {
    const { file } = await this.#endpoint.proof(this.address, postId, { author });
    return verify(file, await this.#endpoint.registryKey(), { excerpt: true });
  }

  async #save(): Promise<void> {
    download(await this.#endpoint.export(this.address), `${titleOf(this.address, this.#endpoint.name)}.jsonl`);
  }

  #send(): void {
    const text = this.#input.value;
    if (text.trim() === "") return;
    this.#input.value = "";
    clearFailure();
    this.#endpoint.send(this.address, text).catch((failure: unknown) => {
      // Not a failure: the post is recorded and shown as pending.
      if (failure instanceof SendError && failure.code === "delivery-pending") return;
      // Restore the rejected text, unless the user has started typing again.
      if (this.#input.value === "") this.#input.value = text;
      showFailure(failure);
    });
  }
}
