/** Shows a file with its name, its size and the progress of its upload or download. */
import { type DownloadOptions, type Endpoint, type FilePart, markHidden, safeFileName } from "@conclave/client";

import { download, element } from "../shared/dom.js";
import { clearFailure, showFailure } from "./alert.js";
import { sizeText } from "./words.js";

/** A file and its one button, which cancels while the file is transferred. */
export class FileCard {
  readonly element: HTMLElement;
  readonly #progress: HTMLProgressElement;
  readonly #button = element("button", { type: "button" });
  readonly #name: string;
  readonly #verb: string;
  #transfer: AbortController | undefined;

  /** The button is named `verb`, and calls `act`. */
  constructor({ name, size }: { readonly name: string; readonly size: number }, verb: string, act: () => void) {
    this.#name = markHidden(name);
    this.#verb = verb;
    this.#progress = element("progress", { hidden: true, "aria-label": `Progress of ${this.#name}` });
    this.#button.addEventListener("click", () => (this.#transfer === undefined ? act() : this.#transfer.abort()));
    this.#label(verb);
    // The size has its own line, because a name could imitate whatever follows it.
    const lines = [element("bdi", { "data-testid": "file-name" }, this.#name), element("small", {}, sizeText(size))];
    const about = element("span", {}, ...lines, this.#progress);
    this.element = element("div", { class: "file", "data-testid": "file" }, about, this.#button);
  }

  /** Shows a transfer while it runs, and its failure. Resolves with whether it succeeded. */
  async run(transfer: (options: DownloadOptions) => Promise<unknown>): Promise<boolean> {
    const { signal } = (this.#transfer = new AbortController());
    clearFailure();
    this.#label("Cancel");
    this.#progress.removeAttribute("value");
    this.#progress.hidden = false;
    try {
      await transfer({ signal, onProgress: ({ bytes, total }) => (this.#progress.value = bytes / Math.max(total, 1)) });
      return true;
    } catch (failure) {
      if (!signal.aborted) showFailure(failure);
      return false;
    } finally {
      this.#transfer = undefined;
      this.#progress.hidden = true;
      this.#label(this.#verb);
    }
  }

  #label(verb: string): void {
    this.#button.textContent = verb;
    this.#button.setAttribute("aria-label", `${verb} ${this.#name}`);
  }
}

/** A file that a post names. Nothing is downloaded until the user asks. */
export function fileCard(endpoint: Endpoint, file: FilePart): HTMLElement {
  const save = async (options: DownloadOptions) =>
    download(await endpoint.download(file, options), safeFileName(file.name));
  const card = new FileCard(file, "Download", () => void card.run(save));
  return card.element;
}
