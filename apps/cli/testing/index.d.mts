/** Starts the real Worker for a test, in Node. It needs `wrangler` in your project. See the guide "Test your app". */

/**
 * A Worker on a free port of this machine. Its storage is empty at the start, and is removed at the end.
 *
 * Each start gets a new `CONCLAVE_IDENTIFIER`, so the stores of one test never meet another test's backend.
 */
export interface TestServer extends AsyncDisposable {
  /** Such as `http://127.0.0.1:41234`. */
  readonly origin: string;
  /** The backend's address, for the `url` of `Endpoint.open`. */
  readonly url: string;
  /** The global `fetch`, for a path such as `/api/orders`. */
  fetch(path: string, init?: RequestInit): Promise<Response>;
  /** The lines that the Worker has logged so far. */
  logs(): string[];
  /** Stops the Worker. Safe to repeat. */
  stop(): Promise<void>;
}

/** The options of {@link startBackend}. */
export interface BackendOptions {
  /** Variables and secrets, such as `CONCLAVE_LIMITS_ENABLED`. They replace all others of the same name. */
  readonly vars?: Readonly<Record<string, string>> | undefined;
}

/** The options of {@link startApp}. */
export interface AppOptions extends BackendOptions {
  /** The path of your `wrangler.jsonc`. By default it is looked up from the current folder, as wrangler does. */
  readonly config?: string | URL | undefined;
  /** The `prefix` that you give to `routeConclave`. The default is `"/conclave"`. */
  readonly prefix?: string | undefined;
}

/**
 * Starts your own Worker from its sources, with the variables of `.dev.vars`. It does not run your `build.command`, and serves
 * your static files only if they are built.
 *
 * @throws if the Worker does not start, or if its backend does not serve. The message has the Worker's log.
 */
export function startApp(options?: AppOptions): Promise<TestServer>;

/**
 * Starts only the backend. It needs no credential, and stores files.
 *
 * @throws if the backend does not serve, for example because a variable is invalid. The message has the Worker's log.
 */
export function startBackend(options?: BackendOptions): Promise<TestServer>;
