// Downloads attached pictures for the model, staying within a Durable Object's memory limit.

import type { Endpoint, FilePart } from "@conclave/client";

const TYPES = ["image/png", "image/jpeg", "image/webp", "image/gif"];

/** The maximum number of pictures in one prompt. */
const COUNT_MAX = 4;

/**
 * The memory budget for pictures, per answer and across concurrent answers. It is small because a request holds several
 * encoded copies of each picture, and all users share the Durable Object's 128 MB.
 */
const BYTES_MAX = { perAnswer: 5_000_000, inTotal: 8_000_000 };

/** The downloaded bytes of each picture to send to the model. */
export type PictureBytesByFile = ReadonlyMap<FilePart, Uint8Array>;

export const isPicture = (file: FilePart) => TYPES.includes(file.type);

const totalBytes = (files: FilePart[]) => files.reduce((sum, { size }) => sum + size, 0);

export class PictureLoader {
  readonly #onError: (error: unknown) => void;
  #bytesInUse = 0;
  /** Callbacks that wake the answers waiting for memory to be released. */
  readonly #waiting = new Set<() => void>();

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  /**
   * Downloads the newest pictures among `files` that fit into one prompt, and calls `use` with them. Waits first if
   * other answers have used up the memory budget.
   */
  async load<T>(
    endpoint: Endpoint,
    files: FilePart[],
    signal: AbortSignal,
    use: (pictures: PictureBytesByFile) => Promise<T>,
  ) {
    const chosen: FilePart[] = [];
    for (const file of files.filter(isPicture).toReversed())
      if (chosen.length < COUNT_MAX && totalBytes([...chosen, file]) <= BYTES_MAX.perAnswer) chosen.push(file);

    const bytes = totalBytes(chosen);
    while (this.#bytesInUse + bytes > BYTES_MAX.inTotal) await this.#waitForMemory(signal);
    this.#bytesInUse += bytes;
    try {
      return await use(await this.#download(endpoint, chosen, signal));
    } finally {
      this.#bytesInUse -= bytes;
      for (const wake of this.#waiting) wake();
    }
  }

  async #waitForMemory(signal: AbortSignal) {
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

  async #download(endpoint: Endpoint, files: FilePart[], signal: AbortSignal): Promise<PictureBytesByFile> {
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
