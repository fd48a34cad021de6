/**
 * The runtime's `fetch`, without the runtime's own time limits. Node and Bun give up after 300 seconds without headers or
 * data. Every call and stream here has a deadline of its own, which may be longer.
 */

/** The part of undici's `Dispatcher` that Node's `fetch` uses. */
interface Dispatcher {
  dispatch(request: object, handler: object): boolean;
}

const globalDispatcher = (version: number): Dispatcher | undefined =>
  Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${version}`));

/**
 * Wraps the process's dispatcher, which may know a proxy. Returns `undefined` in other runtimes, and in a realm that does not see
 * the dispatcher, such as Jest's. Node's limits stay there.
 */
function untimedDispatcher(): Dispatcher | undefined {
  // Node creates the dispatcher at the first use of any class of `fetch`.
  // oxlint-disable-next-line typescript/no-meaningless-void-operator -- The getter does the work.
  void globalThis.Headers;
  const first = globalDispatcher(1);
  const second = globalDispatcher(2);
  if (first === undefined) return undefined;
  return {
    dispatch(request, handler) {
      // Each version of the dispatcher takes its own kind of handler.
      const own = "onConnect" in handler ? first : (second ?? first);
      return own.dispatch({ ...request, headersTimeout: 0, bodyTimeout: 0 }, handler);
    },
  };
}

/** Like `fetch`. Only the signal limits the wait. `timeout` is for Bun and `dispatcher` for Node; the others ignore both. */
export const untimedFetch = (url: string, init: RequestInit): Promise<Response> =>
  fetch(url, { ...init, timeout: false, dispatcher: untimedDispatcher() } as RequestInit);
