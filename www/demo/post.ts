import {
  contentText,
  type HistoryEntry,
  markHidden,
  type Post,
  type PostEvent,
  type PostStage,
  readContent,
} from "@conclave/client";

import { nameOf } from "./addresses.js";
import { element, setText } from "../shared/dom.js";
import { avatar, labelOf, tagOf } from "./people.js";
import { proof, type Verify } from "./proof.js";
import { Receipt } from "./receipt.js";

/** The displayed state of a certified or pending post. */
export interface PostState extends Post {
  readonly stage: PostStage;
  readonly signedBy: readonly string[];
  readonly storedBy: readonly string[];
  /** The signatures and votes required to certify a pending post. */
  readonly needed?: { readonly signatures: number; readonly votes: number };
  /** The history entry with the proof, once the post is certified. */
  readonly entry?: HistoryEntry;
}

export function ofEvent(event: PostEvent): PostState {
  const { hash, postId, author, content, stage, signedBy, storedBy } = event;
  const needed = { signatures: event.signaturesNeeded, votes: event.votesNeeded };
  return { hash, postId, author, content, stage, signedBy, storedBy, needed };
}

export function ofEntry(entry: HistoryEntry): PostState {
  return {
    hash: entry.hash,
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

  /** `find` returns the post with a hash, if it is shown. */
  update(post: PostState, find: (hash: string) => Post | undefined): void {
    // Ignore late progress events for a post that was read from the history.
    if (this.#entry !== undefined && post.entry === undefined) return;
    // A dishonest author can propose two texts under one id. The certified one must be shown.
    const text = contentText(post.content);
    const { response } = readContent(post.content);
    // An answer may stand below another question than its own.
    const question = response && find(response.question);
    const asked = question ? `“${markHidden(readContent(question.content).text)}”` : "a question that is not shown";
    setText(this.#text, response ? `To ${asked}\n${text}` : text);
    this.element.dataset["hash"] = post.hash;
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
