/**
 * A reload, the Back button and a click on a notification must all lead to the right conversation. So this hook keeps the selected one in
 * the page's fragment, in the form that `notifications/tray.ts` links to.
 */
import { useEffect, useState } from "react";
import type { Address, Party } from "../rules/types.js";
import { addressWith } from "../app/address_with.js";
import { useProvidedSession } from "./provider.js";

/** The result of {@link useSelectedConversation}. The functions need no `this`. */
export interface SelectedConversation {
  /** `undefined` if none is selected, and during the first render. A link can have any text here: a view reports an invalid or foreign one. */
  readonly address: Address | undefined;
  /** Selects a conversation, or none. */
  select(address: Address | undefined): void;
  /**
   * Selects the conversation with these users and agents, which may be a new one.
   *
   * @throws the errors of {@link app!addressWith addressWith}, or that of the endpoint's opening, for which it waits.
   */
  selectWith(members: readonly Party[]): Promise<void>;
}

const addressInPage = (): Address | undefined =>
  (new URLSearchParams(location.hash.slice(1)).get("conversation") || undefined) as Address | undefined;

function select(address: Address | undefined): void {
  location.hash = address === undefined ? "" : `conversation=${encodeURIComponent(address)}`;
}

/**
 * Returns the conversation that the page's address names, as in `/#conversation=agent%3Ashop`. If your router uses the fragment, keep the
 * address in that router instead.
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
    const follow = (): void => setAddress(addressInPage());
    follow();
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);

  async function selectWith(members: readonly Party[]): Promise<void> {
    select(await addressWith(await session.whenOpen(), members));
  }
  return { address, select, selectWith };
}
