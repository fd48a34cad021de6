/**
 * A `Session` opens and reopens the endpoint of a React app, and should know neither React nor the options of `Endpoint.open`. So this file
 * turns the props of `ConclaveProvider` into the two functions that it needs: one opens an endpoint, and one deletes its store.
 */
import { Endpoint, type OpenOptions } from "../endpoint/endpoint.js";
import type { StoreOptions } from "../endpoint/opening/store.js";
import { linkedController } from "../rules/util/abort.js";
import type { Opener } from "./session.js";

/** `latest` returns the props of the last render, so that an endpoint never keeps an old `credential`. */
export function openerOf(first: OpenOptions, latest: () => OpenOptions): Opener {
  const credential = async (): Promise<string> => {
    const current = latest().credential ?? "";
    return typeof current === "function" ? current() : current;
  };
  const optionsOf = ({ children: _, ...options }: OpenOptions & { readonly children?: unknown }) =>
    ({ ...options, ...(options.credential !== undefined && { credential }) }) as OpenOptions;
  let options = optionsOf(first);
  return {
    async open(stopped, showEarly) {
      options = optionsOf(latest());
      const onReadable = (endpoint: Endpoint): void => {
        showEarly(endpoint);
        options.onReadable?.(endpoint);
      };
      return Endpoint.open({ ...options, onReadable, signal: linkedController(stopped, options.signal).signal });
    },
    // The props and the login may have changed since the opening, and must not select another agent's store.
    reset: (closed) => Endpoint.reset({ ...options, ...(closed?.user && { user: closed.user }) } as StoreOptions),
  };
}
