// Downloads attached pictures for the model, within the memory of a Durable Object.

import type { Endpoint, FilePart } from "@conclave/client";

const TYPES = ["image/png", "image/jpeg", "image/webp", "image/gif"];
const COUNT_MAX = 4;

/** A request holds several encoded copies of each picture, and all users share the object's 128 MB. */
const BYTES_MAX = { perAnswer: 5_000_000, inTotal: 8_000_000 };

/** The contents of pictures, by the `digest` of their file. */
export type Pictures = ReadonlyMap<string, Uint8Array>;

export const isPicture = (file: FilePart) => TYPES.includes(file.type);

export class PictureLoader {
  readonly #onError: (error: unknown) => void;
  #bytesInUse = 0;

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  /** Calls `use` with the newest pictures among `files` that fit into the limits and can be downloaded. */
  async load<T>(endpoint: Endpoint, files: FilePart[], signal: AbortSignal, use: (pictures: Pictures) => Promise<T>) {
    const room = Math.min(BYTES_MAX.perAnswer, BYTES_MAX.inTotal - this.#bytesInUse);
    const chosen: FilePart[] = [];
    let bytes = 0;
    for (const file of files.filter(isPicture).toReversed()) {
      if (bytes + file.size > room || chosen.length === COUNT_MAX) continue;
      chosen.push(file);
      bytes += file.size;
    }

    this.#bytesInUse += bytes;
    try {
      const pictures = new Map<string, Uint8Array>();
      for (const file of chosen) {
        try {
          pictures.set(file.digest, await (await endpoint.download(file, { signal })).bytes());
        } catch (error) {
          signal.throwIfAborted();
          // A file that has expired, or was never uploaded, must not block the conversation.
          this.#onError(error);
        }
      }
      return await use(pictures);
    } finally {
      this.#bytesInUse -= bytes;
    }
  }
}
