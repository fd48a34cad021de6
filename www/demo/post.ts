import type { Content, HistoryEntry, PostEvent, PostStage } from "@conclave/client";

import { nameOf } from "./addresses.js";
import { element, setText } from "../shared/dom.js";
import { avatar, labelOf, tagOf } from "./people.js";
import { proof, type Verify } from "./proof.js";
import { Receipt } from "./receipt.js";

/** The displayed state of a certified or pending post. */
export interface PostState {
  readonly postId: string;
  readonly author: string;
  readonly content: Content;
  readonly stage: PostStage;
  readonly signedBy: readonly string[];
  readonly storedBy: readonly string[];
  /** The signatures and votes required to certify a pending post. */
  readonly needed?: { readonly signatures: number; readonly votes: number };
  /** The history entry with the proof, once the post is certified. */
  readonly entry?: HistoryEntry;
}

export function ofEvent(event: PostEvent): PostState {
  const { postId, author, content, stage, signedBy, storedBy } = event;
  const needed = { signatures: event.signaturesNeeded, votes: event.votesNeeded };
  return { postId, author, content, stage, signedBy, storedBy, needed };
}

export function ofEntry(entry: HistoryEntry): PostState {
  return {
    postId: entry.postId,
    author: entry.author,
    content: entry.content,
    stage: "certified",
    signedBy: entry.actionSigners.map((signer) => signer.agent),
    storedBy: entry.durabilitySigners.map((signer) => signer.agent),
    entry,
  };
}

/** Returns a unique key for a post. A post id alone is unique only per author. */
export function keyOf(post: { readonly author: string; readonly postId: string }): string {
  return `${post.author} ${post.postId}`;
}

/** One post. It is updated in place, so that an open proof and the focus stay where they are. */
export class PostView {
  readonly element: HTMLLIElement;
  readonly #text = element("div", { class: "post-text", dir: "auto", "data-testid": "post-text" });
  readonly #receipt: Receipt;
  readonly #proof = element(
    "div",
    { class: "proof", "aria-live": "off" },
    "The proof appears when enough members have signed and stored this post.",
  );
  readonly #details: HTMLDetailsElement;
  readonly #verify: Verify;
  #entry: HistoryEntry | undefined;

  /** Builds the frame of a post. `update` fills it. */
  constructor(post: PostState, members: readonly string[], own: string, verify: Verify) {
    this.#verify = verify;
    const author = nameOf(post.author);
    this.#receipt = new Receipt(members, own);
    this.#details = element("details", { "data-testid": "proof" }, this.#receipt.element, this.#proof);
    this.#details.addEventListener("toggle", () => {
      this.#showProof();
      if (this.#details.open) this.element.scrollIntoView({ block: "nearest" });
    });
    this.element = element(
      "li",
      {
        class: "post",
        "data-testid": "post",
        "data-post-id": post.postId,
        "data-author": author,
        "data-own": String(author === own),
      },
      avatar(author),
      element("h3", { "data-testid": "post-author" }, labelOf(author, own), " ", tagOf(author)),
      this.#text,
      this.#details,
    );
  }

  update(post: PostState): void {
    // Ignore late progress events for a post that was read from the history.
    if (this.#entry !== undefined && post.entry === undefined) return;
    // A dishonest author can propose two texts under one id. The certified one must be shown.
    setText(this.#text, textOf(post.content));
    this.#receipt.update(post);
    this.element.dataset["stage"] = post.stage;
    this.#entry = post.entry;
    this.#showProof();
  }

  #showProof(): void {
    if (this.#entry === undefined || !this.#details.open) return;
    const isShown = this.#proof.dataset["record"] === this.#entry.recordHash;
    if (isShown) return;
    this.#proof.dataset["record"] = this.#entry.recordHash;
    this.#proof.replaceChildren(...proof(this.#entry, this.#verify));
  }
}

/** A post's content as text; data parts as JSON. */
export function textOf(content: Content): string {
  const text = content
    .map((part) => (part.type === "text" ? part.text : JSON.stringify(part.value, null, 2)))
    .join("\n");
  // No language needs more than 30 marks on a letter (UAX #15), and thousands make the layout slow.
  return text.replace(/([\p{M}\p{Cf}]{30})[\p{M}\p{Cf}]+/gu, "$1…");
}
