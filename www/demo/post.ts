import type { Endpoint, HistoryEntry } from "@conclave/client";
import type { Row, Thread } from "@conclave/client/app";

import { element, setAttribute, setText } from "../shared/dom.js";
import { nameOf } from "./addresses.js";
import { action } from "./controls.js";
import { fileCard } from "./files.js";
import { avatar, labelOf, tagOf } from "./people.js";
import { proof, type Verify } from "./proof.js";
import { Receipt } from "./receipt.js";

/** One post. It is updated in place, so that an open proof, a running download and the focus stay where they are. */
export class PostView {
  readonly element: HTMLLIElement;
  readonly #text = element("div", { dir: "auto", "data-testid": "post-text" });
  readonly #files = element("div", { class: "files" });
  readonly #receipt: Receipt;
  readonly #proof = element(
    "div",
    { class: "proof", "aria-live": "off" },
    "The proof appears when enough members have signed and stored this post.",
  );
  readonly #details: HTMLDetailsElement;
  readonly #discard: HTMLElement;
  readonly #endpoint: Endpoint;
  readonly #verify: Verify;
  #row: Row;
  #filesShown = "";
  #entry: HistoryEntry | undefined;

  /** Builds the frame of a post. `update` fills it. */
  constructor(endpoint: Endpoint, thread: Thread, row: Row, members: readonly string[], verify: Verify) {
    this.#endpoint = endpoint;
    this.#verify = verify;
    this.#row = row;
    const author = nameOf(row.author);
    this.#receipt = new Receipt(members, endpoint.name);
    this.#details = element("details", { "data-testid": "proof" }, this.#receipt.element, this.#proof);
    this.#details.addEventListener("toggle", () => {
      this.#showProof();
      if (this.#details.open) this.element.scrollIntoView({ block: "nearest" });
    });
    this.#discard = action("Discard", "discard", () => thread.discard(this.#row));
    this.element = element(
      "li",
      { class: "post", "data-testid": "post", "data-author": author, "data-own": String(row.mine) },
      avatar(author),
      element("h3", { "data-testid": "post-author" }, labelOf(author, endpoint.name), " ", tagOf(author)),
      element("div", { class: "post-text" }, this.#text, this.#files),
      this.#details,
      this.#discard,
    );
  }

  get row(): Row {
    return this.#row;
  }

  /** Until a post is certified, a dishonest author can still change its text and its files. */
  update(row: Row): void {
    this.#row = row;
    setText(this.#text, row.text);
    const files = JSON.stringify(row.files);
    if (files !== this.#filesShown)
      this.#files.replaceChildren(...row.files.map((file) => fileCard(this.#endpoint, file)));
    this.#filesShown = files;
    this.element.dataset["stage"] = row.status;
    setAttribute(this.#discard, "hidden", row.status !== "failed");
    this.#receipt.update(row);
    if (this.#entry === undefined && row.entry !== undefined) this.showSigners(row.entry);
  }

  /** Shows who is in the post's certificates. More members can join them later. */
  showSigners(entry: HistoryEntry): void {
    this.#entry = entry;
    this.#receipt.showSigners(entry);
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
