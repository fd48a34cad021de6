/** A kind of damage that was undone. */
export type Repair = "encoding" | "line-ends" | "empty-lines" | "spaces";
/** Takes a file in chunks, and returns the restored file in chunks. */
export declare class Restorer {
  #private;
  readonly repairs: Set<Repair>;
  /** `start` is the file's first bytes, at least three if it has as many. */
  constructor(start: Uint8Array);
  /** Returns the lines that this chunk completes. */
  take(chunk: Uint8Array): Generator<Uint8Array>;
  /** Returns the last line, if it had no line end. A line that was cut gets none, so that the verifier can say so. */
  end(): Generator<Uint8Array>;
}
/** Returns the restored start of a file, and a function that reads the whole file. `repairs` fills while it is read. */
export declare function restore(file: Blob): Promise<{
  start: string;
  read: () => ReadableStream<Uint8Array>;
  repairs: ReadonlySet<Repair>;
}>;
