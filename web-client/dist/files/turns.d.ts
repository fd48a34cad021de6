/** Runs a limited number of tasks at once, and the others in the order of their calls. */
export declare class Turns {
  #private;
  constructor(count: number);
  /** Runs `task` in its turn. If the signal aborts before that, it never runs. */
  run<T>(signal: AbortSignal, task: () => Promise<T>): Promise<T>;
}
