// An answer that the model is still writing. A draft exists only in memory and is never signed.

import { byteLength } from "./utf8.ts";

/**
 * The maximum size of the model's text. A post holds 32,768 bytes of JSON, and the rest is reserved for its context and
 * for notes such as "[This answer was cut off]".
 */
const TEXT_BYTES_MAX = 32_000;

/** Returns how many bytes `text` takes up in a post, including JSON escapes. */
const bytesInPost = (text: string) => byteLength(JSON.stringify(text).slice(1, -1));

/**
 * Why a draft has ended: it is complete, the user pressed Stop or wrote again, or it was cut off by a limit, a
 * filter or a failure.
 */
type EndReason = "complete" | "stopped" | "superseded" | "cut-off";

export class DraftReply {
  /** The user who asked. Nobody else may read or stop the draft. */
  readonly user: string;
  readonly #controller = new AbortController();
  #text = "";
  /** The size of the model's text, including any that did not fit. */
  #bytes = 0;
  /** The first half of a surrogate pair, held back until the second half arrives. */
  #highSurrogate = "";
  /** How often the text has been cleared. */
  #revision = 0;
  #ending: EndReason | undefined;
  /** Resolves the next time the draft changes, and is then replaced with a new promise. */
  #change = Promise.withResolvers<void>();

  constructor(user: string) {
    this.user = user;
  }

  get text() {
    return this.#text;
  }

  /** Why the draft ended, or `undefined` while the model is still writing. */
  get ending() {
    return this.#ending;
  }

  /** Aborts when the draft ends. */
  get signal() {
    return this.#controller.signal;
  }

  /** Whether some of the model's text was dropped because it does not fit into a post. */
  get isTruncated() {
    return this.#bytes > TEXT_BYTES_MAX;
  }

  /** Appends as much of the model's text as fits into a post. Replaces lone surrogates, which a post cannot contain. */
  append(delta: string) {
    if (this.#ending || this.isTruncated) return;
    const text = this.#highSurrogate + delta;
    const whole = text.replace(/[\ud800-\udbff]$/, "");
    this.#highSurrogate = text.slice(whole.length);
    for (const character of whole.toWellFormed()) {
      this.#bytes += bytesInPost(character);
      if (this.isTruncated) break;
      this.#text += character;
    }
    this.#notify();
  }

  /** Appends a short note from the app, in brackets, even if the draft is full or has ended. */
  appendNote(note: string) {
    this.#text += `\n\n[${note}]`;
    this.#notify();
  }

  /** Discards the text so far. This closes the streams returned by `read`, so that the page loads the draft again. */
  clear() {
    if (this.#ending) return;
    this.#text = "";
    this.#bytes = 0;
    this.#highSurrogate = "";
    this.#revision++;
    this.#notify();
  }

  /** Ends the draft for the given reason and aborts its `signal`. Only the first call has an effect. */
  end(ending: EndReason) {
    this.#ending ??= ending;
    this.#controller.abort();
    this.#notify();
  }

  /** Streams the whole text as UTF-8, until the draft ends or is cleared. A slow reader does not delay the model. */
  read(): ReadableStream<Uint8Array> {
    const revision = this.#revision;
    const isCleared = () => this.#revision !== revision;
    let offset = 0;
    const text = new ReadableStream<string>({
      // Vite and other proxies hold back the headers until the first byte, and the page needs them to offer Stop. Its
      // decoder drops this byte order mark.
      start: (stream) => stream.enqueue("\ufeff"),
      pull: async (stream) => {
        while (offset === this.#text.length && !this.#ending && !isCleared()) await this.#change.promise;
        if (offset === this.#text.length || isCleared()) return stream.close();
        stream.enqueue(this.#text.slice(offset));
        offset = this.#text.length;
      },
    });
    return text.pipeThrough(new TextEncoderStream());
  }

  #notify() {
    this.#change.resolve();
    this.#change = Promise.withResolvers();
  }
}
