export declare class Answers {
  #private;
  /** `onChange` is called when a question that had no answer should be asked again. */
  constructor(onChange: () => void);
  /** Returns the answer that is kept under `key`, or asks. `undefined` means that there is none yet. */
  get<T>(key: string, ask: () => Promise<T>): Promise<T | undefined>;
  /** Forgets the answers whose keys begin with `prefix`. */
  forget(prefix: string): void;
  close(): void;
}
