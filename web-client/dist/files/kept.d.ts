import type { Host } from "../host/host.js";
import type { Bytes } from "./cipher.js";
/** Beyond either limit, the files that were used least recently are deleted. */
export declare const KEPT_MAX: {
  bytes: number;
  files: number;
};
/** The name of the database of a store's files. */
export declare const keptDatabase: (store: string) => string;
export declare class KeptFiles {
  #private;
  constructor(
    host: Host,
    store: string,
    max?: {
      bytes: number;
      files: number;
    },
  );
  /** Returns the bytes that were kept under `digest`, if they have this length. */
  read(digest: string, length: number): Promise<Bytes | undefined>;
  /** Keeps a ciphertext, unless the signal has aborted by its turn. */
  write(digest: string, sealed: Bytes, signal: AbortSignal): Promise<void>;
}
