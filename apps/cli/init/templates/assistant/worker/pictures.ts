// Downloads attached pictures for the model, within the memory of a Durable Object.

import type { Endpoint, FilePart } from "@conclave/client";

const TYPES = ["image/png", "image/jpeg", "image/webp", "image/gif"];

/** How many pictures one prompt includes. */
const COUNT_MAX = 4;

/** A request holds several encoded copies of each picture, and all users share the object's 128 MB. */
const BYTES_MAX = { perAnswer: 5_000_000, inTotal: 8_000_000 };

/** The contents of the pictures that the model gets. */
export type Pictures = ReadonlyMap<FilePart, Uint8Array>;

export const isPicture = (file: FilePart) => TYPES.includes(file.type);

const sizeOf = (files: FilePart[]) => files.reduce((sum, { size }) => sum + size, 0);

export class PictureLoader {
  readonly #onError: (error: unknown) => void;
  #bytesInUse = 0;
  /** Wakes the answers that wait for memory. */
  readonly #waiting = new Set<() => void>();

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  /** Calls `use` with the newest pictures among `files` that fit into one prompt. Waits while other answers use the memory. */
  async load<T>(endpoint: Endpoint, files: FilePart[], signal: AbortSignal, use: (pictures: Pictures) => Promise<T>) {
    const chosen: FilePart[] = [];
    for (const file of files.filter(isPicture).toReversed())
      if (chosen.length < COUNT_MAX && sizeOf([...chosen, file]) <= BYTES_MAX.perAnswer) chosen.push(file);

    const bytes = sizeOf(chosen);
    while (this.#bytesInUse + bytes > BYTES_MAX.inTotal) await this.#untilReleased(signal);
    this.#bytesInUse += bytes;
    try {
      return await use(await this.#download(endpoint, chosen, signal));
    } finally {
      this.#bytesInUse -= bytes;
      for (const wake of this.#waiting) wake();
    }
  }

  async #untilReleased(signal: AbortSignal) {
    signal.throwIfAborted();
    const { promise, resolve } = Promise.withResolvers<void>();
    const wake = () => resolve();
    this.#waiting.add(wake);
    signal.addEventListener("abort", wake);
    await promise;
    this.#waiting.delete(wake);
    signal.removeEventListener("abort", wake);
    signal.throwIfAborted();
  }

  async #download(endpoint: Endpoint, files: FilePart[], signal: AbortSignal): Promise<Pictures> {
    const pictures = new Map<FilePart, Uint8Array>();
    for (const file of files) {
      try {
        const blob = await endpoint.download(file, { signal });
        pictures.set(file, await blob.bytes());
      } catch (error) {
        signal.throwIfAborted();
        // A file that has expired, or was never uploaded, must not block the conversation.
        this.#onError(error);
      }
    }
    return pictures;
  }
}
