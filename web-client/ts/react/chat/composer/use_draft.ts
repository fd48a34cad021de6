/**
 * Hooks that look up a conversation's `DraftStore` and subscribe to it. Both the message field and the conversation
 * list use the draft.
 */
import { useEffect, useSyncExternalStore } from "react";
import type { Address } from "../../../rules/types.js";
import { toConversationAddresses } from "../../../conversations/rules/address.js";
import type { Row } from "../../../conversations/rules/types.js";
import type { ConversationActions } from "../../../views/types.js";
import { useProvidedSession, useReadableEndpoint } from "../../provider.js";
import type { EndpointSession } from "../../endpoint_session.js";
import { DraftStore } from "./draft_store.js";
import type { Draft } from "../rules/draft.js";
import type { ComposerMode } from "../rules/notice_banners.js";

/** The props that a component needs to send a post through the draft. */
export interface DraftSendProps {
  readonly address: Address;
  readonly writing: ComposerMode;
  /**
   * Returns the timeline rows that a new post may record as seen by its author, or `undefined` while the conversation
   * is loading.
   */
  readonly getShown: () => readonly Row[] | undefined;
  readonly send: ConversationActions["send"];
}

const stores = /* @__PURE__ */ new WeakMap<EndpointSession, Map<string, DraftStore>>();

/**
 * Returns the conversation's `DraftStore`, creating it if necessary. The draft survives when the endpoint fails and
 * reopens, but is never shared with another agent under the same provider.
 */
export function useDraftStore(address: Address): DraftStore {
  const session = useProvidedSession();
  const own = session.lastAddress;
  const canonical = own === undefined ? address : toConversationAddresses(address, own).address;
  const key = own === undefined ? "" : `${own} ${canonical}`;
  const byKey = stores.get(session) ?? new Map<string, DraftStore>();
  const store = byKey.get(key) ?? new DraftStore(canonical, () => session.isStarted);
  stores.set(session, byKey.set(key, store));
  return store;
}

export function useDraft(address: Address): [Draft, DraftStore] {
  const store = useDraftStore(address);
  return [useSyncExternalStore(store.subscribe, store.get, store.get), store];
}

/**
 * Like `useDraft`, but also restores and saves the text. Only the message field needs this, so the conversation list
 * never reads drafts from the store.
 */
export function useSavedDraft(address: Address): [Draft, DraftStore] {
  const [draft, store] = useDraft(address);
  const endpoint = useReadableEndpoint();
  useEffect(() => endpoint && store.syncWith(endpoint), [endpoint, store]);
  return [draft, store];
}

/**
 * Returns whether the draft holds a pending reply to `row` that was sent from an app card (a data part
 * that the app renders with reply buttons). Unlike `useDraft`, it does not re-render its component on every keystroke.
 */
export function useHasReplied(store: DraftStore, row: Row): boolean {
  const get = (): boolean => store.get().hasRepliedTo(row);
  return useSyncExternalStore(store.subscribe, get, get);
}
