// What the tests of `suite.mjs` need from a browser.

export interface Engine {
  /** Opens a tab. All tabs share one profile. */
  tab(url: string): Promise<Tab>;
  close(): Promise<void>;
}

export interface Tab {
  /** Runs a function in the page, from its source text. The argument and the result must be JSON. */
  evaluate<A, R>(run: (argument: A) => R, argument?: A): Promise<Awaited<R>>;
  reload(): Promise<unknown>;
  close(): Promise<unknown>;
  /**
   * Freezes or resumes the page, as a browser does with a tab in the background. Only Chromium has a command for that.
   */
  setFrozen?(isFrozen: boolean): Promise<unknown>;
}
