/**
 * A hook for the conversation that is selected in the URL fragment, so that reloading, the Back button and clicking a
 * notification all lead to the right conversation. `selection.ts` holds the state that its instances share.
 */
import { useMemo, useSyncExternalStore } from "react";
import type { Address, Party } from "../rules/types.js";
import { addressWith } from "../app/address_with.js";
import type { EndpointSession } from "./endpoint_session.js";
import { useProvidedSession } from "./provider.js";
import { chooseAfter, select, selectedAddress } from "./selection.js";

/** The result of {@link useSelectedConversation}. Its functions do not use `this`, so they can be destructured. */
export interface SelectedConversation {
  /**
   * The address of the selected conversation, or `undefined` if there is no selection and during the first render. It
   * comes unvalidated from the URL: the conversation's view reports an error if the address is invalid or this endpoint
   * is not a member.
   */
  readonly address: Address | undefined;
  /** Selects a conversation, or clears the selection if `address` is `undefined`. */
  select(address: Address | undefined): void;
  /**
   * Selects the conversation with the given users and agents, which need not exist yet. The selection is cleared at
   * once, so that nothing typed during the lookup goes to the previous conversation, and it stays empty if the lookup
   * fails. If the user selects something else or navigates first, the call resolves without selecting anything.
   *
   * @param members - if your app must look them up, pass the promise instead of awaiting it, so that its wait is
   *   covered too.
   * @throws any error of `members` or {@link app!addressWith addressWith}, or the error that prevented the endpoint
   *   from opening.
   */
  selectWith(members: readonly Party[] | Promise<readonly Party[]>): Promise<void>;
}

/**
 * Records in the current history entry which of a user's devices selected its conversation, and removes the selection
 * once that user has signed out or the page has another device. Otherwise the Back button would show the next user whom
 * the previous one wrote to. A link that no user has opened yet is kept, so that it survives signing in.
 */
function restrictSelectionToDevice(session: EndpointSession): void {
  if (selectedAddress() === undefined) return;
  const state = session.get();
  const endpoint = state.status === "opening" ? state.early : state.endpoint;
  const device = endpoint?.user && endpoint.address;
  // `conclaveUser` identifies the user by their device's address. A router may keep its own fields in the state.
  const { conclaveUser, ...rest } = history.state ?? {};
  if (conclaveUser === undefined) {
    if (device !== undefined) history.replaceState({ ...rest, conclaveUser: device }, "");
  } else if (session.isSignedOut || (device !== undefined && device !== conclaveUser))
    history.replaceState(rest, "", location.pathname + location.search);
}

/** Implements {@link SelectedConversation.selectWith}. */
function selectWith(session: EndpointSession, members: Parameters<SelectedConversation["selectWith"]>[0]) {
  // Closing a conversation adds a history entry, which the new one replaces, so that Back skips the empty page.
  const method = selectedAddress() === undefined ? "pushState" : "replaceState";
  select(undefined);
  return chooseAfter(
    async () => {
      const [endpoint, parties] = await Promise.all([session.whenOpen(), members]);
      return { own: endpoint.address, address: await addressWith(endpoint, parties) };
    },
    ({ own, address }) => {
      // The user may have signed out, or replaced the device, during the lookup.
      if (session.get().endpoint?.address === own) select(address, method);
    },
  );
}

/** Creates one hook's view of the selection. It is empty until the selection has been checked against the device. */
function createSelectionStore(session: EndpointSession) {
  let address: Address | undefined;
  const subscribe = (onChange: () => void): (() => void) => {
    const syncFromUrl = (): void => {
      restrictSelectionToDevice(session);
      address = selectedAddress();
      onChange();
    };
    syncFromUrl();
    addEventListener("hashchange", syncFromUrl);
    // Subscribe directly, because an app may unmount this hook in the render that follows a sign-out.
    const unsubscribe = session.subscribe(syncFromUrl);
    return () => {
      removeEventListener("hashchange", syncFromUrl);
      unsubscribe();
    };
  };
  return { subscribe, get: () => address };
}

const selectNow = (address: Address | undefined): void => select(address);

/**
 * Returns the conversation selected in the page's URL, as in `/#conversation=agent%3Ashop`. If your router already uses
 * the fragment, keep the conversation's address in the router instead. Every instance of the hook shares the
 * selection, which is cleared when its user signs out or their device is replaced.
 *
 * @example
 * ```tsx
 * const { address, select } = useSelectedConversation();
 * return <><ConversationList selected={address} onSelect={select} /><Chat address={address} onSelect={select} /></>;
 * ```
 */
export function useSelectedConversation(): SelectedConversation {
  const session = useProvidedSession();
  const { subscribe, get } = useMemo(() => createSelectionStore(session), [session]);
  // React would defer a state update that is made in a transition or a form's action until the lookup has finished,
  // which would leave the previous conversation open. It never defers an external store's.
  const address = useSyncExternalStore(subscribe, get, get);
  return { address, select: selectNow, selectWith: (members) => selectWith(session, members) };
}
