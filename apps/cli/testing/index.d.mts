/**
 * Runs the real Worker for tests in Node. Requires `wrangler` to be installed in your project. See the guide "Test your
 * app".
 *
 * @module conclave/testing
 */

/**
 * A Worker running on a free local port. Its storage starts empty and is deleted when it stops.
 *
 * Each server gets a new `CONCLAVE_IDENTIFIER`, so client stores from one test are never reused with another test's
 * backend.
 */
export interface TestServer extends AsyncDisposable {
  /** The server's origin, such as `http://127.0.0.1:41234`. */
  readonly origin: string;
  /** The backend's address. Pass it as `url` to `Endpoint.open`. */
  readonly url: string;
  /** Like the global `fetch`, but takes a path on this server, such as `/api/orders`. */
  fetch(path: string, init?: RequestInit): Promise<Response>;
  /** Returns the lines that the Worker has logged so far. */
  logs(): string[];
  /** Stops the Worker. Safe to call more than once. */
  stop(): Promise<void>;
}

/** The options of {@link startBackend}. */
export interface BackendOptions {
  /**
   * Variables and secrets, such as `CONCLAVE_LIMITS_ENABLED`. They override values of the same name from any other
   * source.
   */
  readonly vars?: Readonly<Record<string, string>> | undefined;
}

/** The options of {@link startApp}. */
export interface AppOptions extends BackendOptions {
  /** The path of your `wrangler.jsonc`. By default, it is searched for from the working directory, as wrangler does. */
  readonly config?: string | URL | undefined;
  /** The `prefix` that you pass to `routeConclave`. Defaults to `"/conclave"`. */
  readonly prefix?: string | undefined;
}

/**
 * Starts your own Worker from source, with the variables in `.dev.vars`. Your `build.command` is not run, so static
 * files are served only if they are already built.
 *
 * @throws if the Worker fails to start or its backend is not serving. The error message includes the Worker's log.
 */
export function startApp(options?: AppOptions): Promise<TestServer>;

/**
 * Starts the backend on its own, with file storage enabled and no credentials required.
 *
 * @throws if the backend is not serving, for example because a variable is invalid. The error message includes the
 *   Worker's log.
 */
export function startBackend(options?: BackendOptions): Promise<TestServer>;
