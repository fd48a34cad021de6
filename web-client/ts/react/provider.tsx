/**
 * The React context provider that owns the single endpoint shared by an app's components, and the hooks that read it.
 * `endpoint_session.ts` manages the endpoint's lifecycle.
 */
import { invalidOptionsError } from "../rules/errors.js";
import { createContext, type ReactNode, useContext, useEffect, useMemo, useRef, useSyncExternalStore } from "react";
import type { Endpoint, OpenOptions } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { AgentAddress, UserAddress } from "../rules/types.js";
import { signOut, type SignOutOptions } from "../app/signing_out.js";
import { createEndpointOpener } from "./endpoint_opener.js";
import { OPENING, type EndpointOpener, EndpointSession, type SessionState } from "./endpoint_session.js";

/**
 * The props of `ConclaveProvider`: either the options of `Endpoint.open`, or an `endpoint` that the app opens and
 * closes itself.
 */
export type ConclaveProviderProps = (OpenOptions | { readonly endpoint: Endpoint }) & { readonly children?: ReactNode };

/** The result of {@link useConnection}. */
export interface ConnectionState {
  /**
   * The connection status. It is `opening` until there is an endpoint, and `failed` if opening failed, the endpoint
   * has ended or the user is signed out. A `retired` device can only read its history.
   */
  readonly status: "opening" | "connecting" | "online" | "offline" | "retired" | "failed";
  /**
   * The reason why the status is `failed` or `retired`, or is `offline` because storage is full. If the error is
   * `retryable`, the endpoint reopens automatically.
   */
  readonly error: Error | undefined;
  /** This agent's address, once the endpoint is open. */
  readonly address: AgentAddress | undefined;
  /** This agent's user, if it has one. */
  readonly user: UserAddress | undefined;
  /**
   * Whether the user has signed out in any tab, their login has ended, or another user has signed in. Show your sign-in
   * form instead of anything that belongs to the user. The status is then `failed`, and all hooks are empty. It becomes
   * false once the same user has signed in again; if that happens without a page load, call `retry`.
   */
  readonly isSignedOut: boolean;
  /** Signs the user out of every tab, like {@link app!signOut signOut}, even if the endpoint is not open. */
  signOut(options?: SignOutOptions): Promise<void>;
  /** Reopens the endpoint after a failure. */
  retry(): void;
  /**
   * Deletes this agent and its history, as `Endpoint.deleteStore` does, and opens a new device. Other tabs that have
   * the same device open move to the new one too. If any other endpoint is using the store, or this one never opened
   * and the store is in use, the call rejects with `store-locked`. After any failure, the existing store reopens. The
   * status is `opening` meanwhile, so keep the error in a component that stays mounted.
   */
  deleteStoreAndReopen(): Promise<void>;
}

/** Returns the opener for an endpoint that the app opens and closes itself. */
const openerFor = (endpoint: Endpoint): EndpointOpener => ({
  hasLogin: internalsOf(endpoint).login !== undefined,
  open: async () => endpoint,
  signOut: (_, options) => signOut(endpoint, options),
});

const SessionContext = /* @__PURE__ */ createContext<EndpointSession | undefined>(undefined);

/**
 * Opens an endpoint for its descendants, and keeps it open while mounted. Its children always render, even on a server,
 * where no endpoint is opened.
 *
 * It opens a new endpoint when a prop that selects the agent changes: `url`, `backend`, `name`, `user`, `store`,
 * `storageName` or `readOnly`. The latest `credential` is always used. When another user logs in, change `user` or the
 * provider's `key`.
 *
 * It works in `StrictMode` and across hot reloads. If the login ends, the provider hides the user's data until they
 * have signed in again; see {@link ConnectionState.isSignedOut}.
 *
 * @example
 * ```tsx
 * <ConclaveProvider key={userId} url="/conclave" credential={getToken}>
 *   <Inbox />
 * </ConclaveProvider>
 * ```
 */
export function ConclaveProvider(props: ConclaveProviderProps): ReactNode {
  const latest = useRef(props);
  useEffect(() => void (latest.current = props));
  const { endpoint, ...options } = props as OpenOptions & { readonly endpoint?: Endpoint };
  const { url, backend, name, user, store, storageName, readOnly, credential } = options;
  // oxlint-disable react/exhaustive-deps, react/use-memo, react/refs -- Only the props that select the agent open another endpoint.
  const session = useMemo(
    () =>
      new EndpointSession(
        endpoint ? openerFor(endpoint) : createEndpointOpener(options, () => latest.current as OpenOptions),
      ),
    [endpoint, String(url), backend, name, user, String(store), storageName, readOnly, credential === undefined],
  );
  // oxlint-enable react/exhaustive-deps, react/use-memo, react/refs
  useEffect(() => {
    session.start();
    return () => session.stop();
  }, [session]);
  return <SessionContext.Provider value={session}>{props.children}</SessionContext.Provider>;
}

/** Returns the provider's session without subscribing to its state. @internal */
export function useProvidedSession(): EndpointSession {
  const session = useContext(SessionContext);
  if (session === undefined) throw invalidOptionsError("this hook must be used inside a <ConclaveProvider>");
  return session;
}

/** @internal */
export function useSession<T>(select: (state: SessionState) => T): [T, EndpointSession] {
  const session = useProvidedSession();
  const selected = useSyncExternalStore(
    session.subscribe,
    () => select(session.get()),
    () => select(OPENING),
  );
  return [selected, session];
}

/**
 * Returns the provider's endpoint, for anything that the other hooks do not cover. Returns `undefined` while no
 * endpoint is open; {@link useConnection} reports why.
 */
export function useEndpoint(): Endpoint | undefined {
  return useSession(({ endpoint }) => endpoint)[0];
}

/** Returns the provider's endpoint, even while its store is still being checked. @internal */
export function useReadableEndpoint(): Endpoint | undefined {
  return useSession((state) => (state.status === "opening" ? state.early : state.endpoint))[0];
}

/** Returns the endpoint's connection status and identity, with functions to retry, sign out or delete its store. */
export function useConnection(): ConnectionState {
  const [state, session] = useSession((whole) => whole);
  return useMemo(() => {
    const { status, error, endpoint } = state;
    const { retry, deleteStoreAndReopen } = session;
    const identity = { address: endpoint?.address, user: endpoint?.user };
    const isSignedOut = status === "failed" && session.isSignedOut;
    return { status, error, ...identity, isSignedOut, signOut: session.signOut, retry, deleteStoreAndReopen };
  }, [state, session]);
}
