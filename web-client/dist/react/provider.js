/** Gives the components below it one endpoint. */
import { createContext, createElement, useContext, useEffect, useMemo, useRef, useSyncExternalStore } from "react";
import { OpenError } from "../errors.js";
import { openerOf, withThreads } from "./opener.js";
import { OPENING, Session } from "./session.js";
const SessionContext = /* @__PURE__ */ createContext(undefined);
/**
 * Opens an endpoint while it is mounted. Its children always render, also on a server, where nothing is opened.
 *
 * It opens another endpoint when a prop that selects the agent changes: `url`, `backend`, `name`, `user`, `store` or `storageName`. The latest
 * `credential` is always used. When another user logs in, change `user` or the provider's `key`.
 *
 * @example
 * ```tsx
 * <ConclaveProvider key={userId} url="/conclave" credential={getToken}>
 *   <Inbox />
 * </ConclaveProvider>
 * ```
 */
export function ConclaveProvider(props) {
  const latest = useRef(props);
  useEffect(() => void (latest.current = props));
  const { endpoint, ...options } = props;
  const { url, backend, name, user, store, storageName, credential } = options;
  const session = useMemo(
    () => new Session(endpoint ? { open: async () => withThreads(endpoint) } : openerOf(options, () => latest.current)),
    [endpoint, String(url), backend, name, user, String(store), storageName, credential === undefined],
  );
  useEffect(() => {
    session.start();
    return () => session.stop();
  }, [session]);
  return createElement(SessionContext.Provider, { value: session }, props.children);
}
function useSession(select) {
  const session = useContext(SessionContext);
  if (session === undefined) throw new OpenError("invalid-options", "this hook needs a <ConclaveProvider> above it");
  const selected = useSyncExternalStore(
    session.subscribe,
    () => select(session.get()),
    () => select(OPENING),
  );
  return [selected, session];
}
/** Returns the provider's endpoint, for what the other hooks do not cover. It is `undefined` while none is open. */
export function useEndpoint() {
  return useSession(({ endpoint }) => endpoint)[0];
}
/** Returns whether the endpoint is open and online, and who it is. */
export function useConnection() {
  const [state, { retry, reset }] = useSession((whole) => whole);
  return useMemo(() => {
    const { status, error, endpoint } = state;
    return { status, error, address: endpoint?.address, user: endpoint?.user, retry, reset };
  }, [state, retry, reset]);
}
