/**
 * Wraps the runtime's `fetch` to disable its built-in timeouts. Node and Bun give up after 300 seconds without headers
 * or data, but every call and stream here has its own deadline, which may be longer.
 */

/** The part of undici's `Dispatcher` that Node's `fetch` uses. */
interface Dispatcher {
  dispatch(request: object, handler: object): boolean;
}

const globalDispatcher = (version: number): Dispatcher | undefined =>
  Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${version}`));

/**
 * Returns a dispatcher that disables Node's timeouts and delegates to the global one, which may be configured with a
 * proxy. Returns `undefined` in other runtimes, and in a realm that cannot see the global dispatcher (such as Jest's),
 * where Node's timeouts still apply.
 */
function untimedDispatcher(): Dispatcher | undefined {
  // Node creates the global dispatcher lazily, on the first use of any Fetch API class.
  // oxlint-disable-next-line typescript/no-meaningless-void-operator -- The getter does the work.
  void globalThis.Headers;
  const first = globalDispatcher(1);
  const second = globalDispatcher(2);
  if (first === undefined) return undefined;
  return {
    dispatch(request, handler) {
      // Node may have two versions of the global dispatcher, which expect different handler interfaces, so pick the one
      // that matches this handler.
      const own = "onConnect" in handler ? first : (second ?? first);
      return own.dispatch({ ...request, headersTimeout: 0, bodyTimeout: 0 }, handler);
    },
  };
}

/**
 * Calls `fetch` with the runtime's timeouts disabled, so that only the abort signal limits the wait. The `timeout`
 * option is for Bun and `dispatcher` is for Node; other runtimes ignore both.
 */
export const untimedFetch = (url: string, init: RequestInit): Promise<Response> =>
  fetch(url, { ...init, timeout: false, dispatcher: untimedDispatcher() } as RequestInit);
