// An answer that the model is still writing. A draft exists only in memory and is never signed.

/**
 * The length at which a draft is cut off. A post holds at most 32 KiB, so there is no point in paying for more text.
 */
const LENGTH_MAX = 32_768;

/**
 * Why a draft has ended: it is complete, the user pressed Stop or wrote again, or it was cut off by a limit or a
 * filter.
 */
type Ending = "complete" | "stopped" | "superseded" | "cut-off";

export class Draft {
  /** The user who asked. Nobody else may read or stop the draft. */
  readonly user: string;
  readonly #controller = new AbortController();
  #text = "";
  #ending: Ending | undefined;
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

  append(text: string) {
    if (this.#ending) return;
    this.#text += text;
    this.#notify();
    if (this.#text.length > LENGTH_MAX) this.end("cut-off");
  }

  /** Ends the draft for the given reason and aborts its `signal`. Only the first call has an effect. */
  end(ending: Ending) {
    this.#ending ??= ending;
    this.#controller.abort();
    this.#notify();
  }

  /** Streams the text as UTF-8, from its start until the draft ends. A slow reader does not delay the model. */
  read(): ReadableStream<Uint8Array> {
    let offset = 0;
    const text = new ReadableStream<string>({
      pull: async (stream) => {
        while (offset === this.#text.length && !this.#ending) await this.#change.promise;
        if (offset === this.#text.length) return stream.close();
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
