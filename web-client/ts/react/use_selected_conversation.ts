/**
 * A hook that keeps the selected conversation in the URL fragment, so that reloading, the Back button and clicking a
 * notification all lead to the right conversation. The format matches the links that `notifications/tray.ts` creates.
 */
import { useEffect, useState } from "react";
import type { Address, Party } from "../rules/types.js";
import { addressWith } from "../app/address_with.js";
import type { EndpointSession } from "./endpoint_session.js";
import { useProvidedSession } from "./provider.js";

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
   * Selects the conversation with the given users and agents, which need not exist yet. Waits for the endpoint to open
   * first.
   *
   * @throws any error of {@link app!addressWith addressWith}, or the error that prevented the endpoint from opening.
   */
  selectWith(members: readonly Party[]): Promise<void>;
}

const addressFromUrl = (): Address | undefined =>
  (new URLSearchParams(location.hash.slice(1)).get("conversation") || undefined) as Address | undefined;

function select(address: Address | undefined): void {
  location.hash = address === undefined ? "" : `conversation=${encodeURIComponent(address)}`;
}

/**
 * Records in the current history entry which user selected its conversation, and removes the selection once that user
 * has signed out or another has signed in. Otherwise the Back button would show the next user whom the previous one
 * wrote to. A link that no user has opened yet is kept, so that it survives signing in.
 */
function restrictSelectionToUser(session: EndpointSession): void {
  if (addressFromUrl() === undefined) return;
  const state = session.get();
  const user = (state.status === "opening" ? state.early : state.endpoint)?.user;
  // A router may keep its own fields in the state.
  const { conclaveUser, ...rest } = history.state ?? {};
  if (conclaveUser === undefined) {
    if (user !== undefined) history.replaceState({ ...rest, conclaveUser: user }, "");
  } else if (session.isSignedOut || (user !== undefined && user !== conclaveUser))
    history.replaceState(rest, "", location.pathname + location.search);
}

/**
 * Returns the conversation selected in the page's URL, as in `/#conversation=agent%3Ashop`. If your router already uses
 * the fragment, keep the conversation's address in the router instead. The selection is cleared when its user signs
 * out.
 *
 * @example
 * ```tsx
 * const { address, select } = useSelectedConversation();
 * return <><ConversationList selected={address} onSelect={select} /><Chat address={address} onSelect={select} /></>;
 * ```
 */
export function useSelectedConversation(): SelectedConversation {
  const session = useProvidedSession();
  const [address, setAddress] = useState<Address | undefined>(undefined);
  useEffect(() => {
    const syncFromUrl = (): void => {
      restrictSelectionToUser(session);
      setAddress(addressFromUrl());
    };
    syncFromUrl();
    addEventListener("hashchange", syncFromUrl);
    // Subscribe directly, because an app may unmount this hook in the render that follows a sign-out.
    const unsubscribe = session.subscribe(syncFromUrl);
    return () => {
      removeEventListener("hashchange", syncFromUrl);
      unsubscribe();
    };
  }, [session]);

  async function selectWith(members: readonly Party[]): Promise<void> {
    select(await addressWith(await session.whenOpen(), members));
  }
  return { address, select, selectWith };
}
