/**
 * Adapts the props of `ConclaveProvider` to the functions with which an `EndpointSession` opens an endpoint, signs out
 * and deletes its store. This keeps `EndpointSession` independent of both React and the options of `Endpoint.open`.
 */
import { Endpoint, type OpenOptions } from "../endpoint/endpoint.js";
import { SelectedStore, type StoreOptions } from "../endpoint/opening/store_maintenance.js";
import { signOut } from "../app/signing_out.js";
import { signedOutError } from "../rules/errors.js";
import type { UserAddress } from "../rules/types.js";
import { linkedController } from "../rules/util/abort.js";
import type { EndpointOpener } from "./endpoint_session.js";
import { SessionLogin } from "./session_login.js";

/**
 * Creates an `EndpointOpener` from the provider's props. `latest` returns the props of the most recent render, so that
 * an endpoint never uses a stale `credential` or `logOut`.
 */
export function createEndpointOpener(first: OpenOptions, latest: () => OpenOptions): EndpointOpener {
  const credential = async (): Promise<string | null> => {
    const current = latest().credential ?? "";
    return typeof current === "function" ? current() : current;
  };
  const logOut = () => latest().logOut?.();
  /** The user whose device was opened first. The page belongs to that user, so it never opens another user's device. */
  let user: UserAddress | undefined;
  const toOpenOptions = ({ children: _, ...options }: OpenOptions & { readonly children?: unknown }) =>
    ({
      ...options,
      ...(user !== undefined && { user }),
      ...(options.credential !== undefined && { credential }),
      ...(typeof options.logOut === "function" && { logOut }),
    }) as OpenOptions;
  let options = toOpenOptions(first);
  const hasLogin = first.name === undefined && !first.readOnly;
  const login = hasLogin ? new SessionLogin(() => toOpenOptions(latest())) : undefined;
  return {
    hasLogin,
    login,
    async open(stopped, showEarly, requestedAt) {
      options = toOpenOptions(latest());
      // The app's own logout may still be on its way, so a retry must not take the old session for a new one.
      if (await login?.hasSignedOutSince(requestedAt)) throw signedOutError();
      const onReadable = (endpoint: Endpoint): void => {
        user = endpoint.user;
        showEarly(endpoint);
        options.onReadable?.(endpoint);
      };
      const { signal } = linkedController(stopped, options.signal);
      const endpoint = await Endpoint.open({ ...options, onReadable, signal });
      user = endpoint.user;
      return endpoint;
    },
    signOut: (endpoint, how) => signOut(endpoint ?? toOpenOptions(latest()), how),
    // Use the options and user from the time of opening. The props and the login may have changed since, and must not
    // select another agent's store.
    async deleteStore(closed) {
      const store = { ...options, ...(closed?.user && { user: closed.user }) } as StoreOptions;
      // Without an endpoint, the device is unknown, and other tabs may be using a healthy one that has replaced it.
      await (closed ? new SelectedStore(store).deleteStore(closed.name) : Endpoint.deleteStore(store));
    },
  };
}
