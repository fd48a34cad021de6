import type { Endpoint, HistoryEntry } from "@conclave/client";
import type { Row } from "@conclave/client/app";

import { element, setText } from "../shared/dom.js";
import { nameOf } from "./addresses.js";
import { fileCard } from "./files.js";
import { avatar, labelOf, tagOf } from "./people.js";
import { proof, type Verify } from "./proof.js";
import { Receipt } from "./receipt.js";

const QUOTE_LENGTH_MAX = 80;

/** A report names the post that a reply answers. So does the page, unless that post stands right above. */
function quoteOf(row: Row, rows: readonly Row[]): string {
  if (row.replyTo === undefined || rows[rows.indexOf(row) - 1]?.hash === row.replyTo) return "";
  const text = rows.find(({ hash }) => hash === row.replyTo)?.text;
  if (text === undefined) return "In reply to a post that is not shown";
  return `In reply to “${text.slice(0, QUOTE_LENGTH_MAX)}${text.length > QUOTE_LENGTH_MAX ? "…" : ""}”`;
}

/** One post. It is updated in place, so that an open proof, a running download and the focus stay where they are. */
export class PostView {
  readonly element: HTMLLIElement;
  readonly #text = element("div", { dir: "auto", "data-testid": "post-text" });
  readonly #quote = element("p", { class: "quote", dir: "auto", "data-testid": "post-quote", hidden: true });
  readonly #files = element("div", { class: "files" });
  readonly #receipt: Receipt;
  readonly #proof = element(
    "div",
    { class: "proof", "aria-live": "off" },
    "The proof appears when enough members have signed and stored this post.",
  );
  readonly #details: HTMLDetailsElement;
  readonly #endpoint: Endpoint;
  readonly #verify: Verify;
  #row: Row;
  #filesShown = "";
  #entry: HistoryEntry | undefined;

  /** Builds the frame of a post. `update` fills it. */
  constructor(endpoint: Endpoint, row: Row, members: readonly string[], verify: Verify) {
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
    this.element = element(
      "li",
      { class: "post", "data-testid": "post", "data-author": author, "data-own": String(row.mine) },
      avatar(author),
      element("h3", { "data-testid": "post-author" }, labelOf(author, endpoint.name), " ", tagOf(author)),
      element("div", { class: "post-text" }, this.#quote, this.#text, this.#files),
      this.#details,
    );
  }

  get row(): Row {
    return this.#row;
  }

  /** Until a post is certified, a dishonest author can still change its text and its files. */
  update(row: Row, rows: readonly Row[]): void {
    this.#row = row;
    setText(this.#quote, quoteOf(row, rows));
    this.#quote.hidden = this.#quote.textContent === "";
    setText(this.#text, row.text);
    const files = JSON.stringify(row.files);
    if (files !== this.#filesShown)
      this.#files.replaceChildren(...row.files.map((file) => fileCard(this.#endpoint, file)));
    this.#filesShown = files;
    this.element.dataset["stage"] = row.status;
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
