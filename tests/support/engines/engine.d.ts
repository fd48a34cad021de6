// The browser interface that the tests in `suite.mjs` depend on.

export interface Engine {
  /** Opens a tab. All tabs share one profile. Without `isShown`, it may be in the background, and draw no frames. */
  tab(url: string, options?: { isShown?: boolean }): Promise<Tab>;
  close(): Promise<void>;
}

export interface Tab {
  /** Serializes a function and runs it in the page. The argument and the result must be JSON-serializable. */
  evaluate<A, R>(run: (argument: A) => R, argument?: A): Promise<Awaited<R>>;
  reload(): Promise<unknown>;
  close(): Promise<unknown>;
  /** Freezes or resumes the page, as a browser does with a background tab. Only Chromium supports this. */
  setFrozen?(isFrozen: boolean): Promise<unknown>;
}
