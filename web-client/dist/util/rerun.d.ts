/** Runs one piece of work, never twice at once. All calls that come during a run share the next one. */
export declare class Rerun<T> {
  #private;
  constructor(work: () => Promise<T>);
  /** Settles with a run that began after this call. */
  run(): Promise<T>;
}
