/**
 * Adapts the props of `ConclaveProvider` to the two functions that an `EndpointSession` needs: one that opens an
 * endpoint and one that deletes its store. This keeps `EndpointSession` independent of both React and the options of
 * `Endpoint.open`.
 */
import { Endpoint, type OpenOptions } from "../endpoint/endpoint.js";
import type { StoreOptions } from "../endpoint/opening/store_maintenance.js";
import { linkedController } from "../rules/util/abort.js";
import type { EndpointOpener } from "./endpoint_session.js";

/**
 * Creates an `EndpointOpener` from the provider's props. `latest` returns the props of the most recent render, so that
 * an endpoint never uses a stale `credential`.
 */
export function createEndpointOpener(first: OpenOptions, latest: () => OpenOptions): EndpointOpener {
  const credential = async (): Promise<string> => {
    const current = latest().credential ?? "";
    return typeof current === "function" ? current() : current;
  };
  const toOpenOptions = ({ children: _, ...options }: OpenOptions & { readonly children?: unknown }) =>
    ({ ...options, ...(options.credential !== undefined && { credential }) }) as OpenOptions;
  let options = toOpenOptions(first);
  return {
    async open(stopped, showEarly) {
      options = toOpenOptions(latest());
      const onReadable = (endpoint: Endpoint): void => {
        showEarly(endpoint);
        options.onReadable?.(endpoint);
      };
      return Endpoint.open({ ...options, onReadable, signal: linkedController(stopped, options.signal).signal });
    },
    // Use the options and user from the time of opening. The props and the login may have changed since, and must not
    // select another agent's store.
    deleteStore: (closed) =>
      Endpoint.deleteStore({ ...options, ...(closed?.user && { user: closed.user }) } as StoreOptions),
  };
}
