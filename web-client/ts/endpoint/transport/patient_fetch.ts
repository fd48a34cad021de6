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

/** Browsers and Deno ignore both members. */
const NO_LIMITS = {
  // For Bun.
  timeout: false,
  // For Node. The request still goes through the process's dispatcher, which may know a proxy.
  dispatcher: {
    dispatch(request, handler) {
      // Each version of the dispatcher takes its own kind of handler.
      const own = ("onConnect" in handler ? undefined : globalDispatcher(2)) ?? globalDispatcher(1);
      return (own as Dispatcher).dispatch({ ...request, headersTimeout: 0, bodyTimeout: 0 }, handler);
    },
  } satisfies Dispatcher,
};

/** Like `fetch`. Only the signal limits the wait. */
export const patientFetch = (url: string, init: RequestInit): Promise<Response> =>
  fetch(url, { ...init, ...NO_LIMITS } as RequestInit);
