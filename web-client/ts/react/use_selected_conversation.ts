/**
 * A hook that keeps the selected conversation in the URL fragment, so that reloading, the Back button and clicking a
 * notification all lead to the right conversation. The format matches the links that `notifications/tray.ts` creates.
 */
import { useEffect, useState } from "react";
import type { Address, Party } from "../rules/types.js";
import { addressWith } from "../app/address_with.js";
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
 * Returns the conversation selected in the page's URL, as in `/#conversation=agent%3Ashop`. If your router already uses
 * the fragment, keep the conversation's address in the router instead.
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
    const syncFromUrl = (): void => setAddress(addressFromUrl());
    syncFromUrl();
    addEventListener("hashchange", syncFromUrl);
    return () => removeEventListener("hashchange", syncFromUrl);
  }, []);

  async function selectWith(members: readonly Party[]): Promise<void> {
    select(await addressWith(await session.whenOpen(), members));
  }
  return { address, select, selectWith };
}
