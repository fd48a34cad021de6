/**
 * A reload, the Back button and a click on a notification must all lead to the right conversation. So this hook keeps the selected one in
 * the page's fragment, in the form that `notifications/tray.ts` links to.
 */
import { useEffect, useState } from "react";
import type { Party } from "../../rules/content/statement.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Address } from "../../rules/types.js";
import { addressWith } from "../conversations/address_with.js";
import { useConnection, useEndpoint } from "./provider.js";

/** The result of {@link useSelectedConversation}. The functions need no `this`. */
export interface SelectedConversation {
  /** `undefined` if none is selected, and during the first render. A link can have any text here, and a view reports an invalid one. */
  readonly address: Address | undefined;
  /** Selects a conversation, or none. */
  select(address: Address | undefined): void;
  /**
   * Selects the conversation with these users and agents, which may be a new one.
   *
   * @throws the errors of {@link app!addressWith addressWith}. Until the endpoint is open, `closed` or the error of its opening.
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
 * return <><ConversationList selected={address} onSelect={select} /><Chat address={address} /></>;
 * ```
 */
export function useSelectedConversation(): SelectedConversation {
  const endpoint = useEndpoint();
  const { error } = useConnection();
  const [address, setAddress] = useState<Address | undefined>(undefined);
  useEffect(() => {
    const follow = (): void => setAddress(addressInPage());
    follow();
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);

  async function selectWith(members: readonly Party[]): Promise<void> {
    if (endpoint === undefined) throw error ?? new ConclaveError("closed", "the endpoint is not open");
    select(await addressWith(endpoint, members));
  }
  return { address, select, selectWith };
}
