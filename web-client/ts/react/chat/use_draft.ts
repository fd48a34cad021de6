/**
 * A person may look at another conversation before she sends her answer. So the provider keeps each conversation's draft, and the rows
 * that she has read. These hooks find them.
 */
import { useSyncExternalStore } from "react";
import type { Address } from "../../rules/types.js";
import { addressesOf } from "../../conversations/rules/address.js";
import { useProvidedSession } from "../provider.js";
import type { Session } from "../session.js";
import { DraftStore } from "./draft_store.js";
import type { Draft } from "./rules/draft.js";
import { ShownRows } from "../../conversations/rules/shown_rows.js";

interface NextPost {
  readonly store: DraftStore;
  readonly shownRows: ShownRows;
}

const nextPosts = /* @__PURE__ */ new WeakMap<Session, Map<string, NextPost>>();

/** It stays while the endpoint fails and opens again, but no other agent of the same provider gets it. */
function useNextPost(address: Address | undefined): NextPost {
  const session = useProvidedSession();
  const own = session.lastAddress;
  const key = own === undefined || address === undefined ? "" : `${own} ${addressesOf(address, own).address}`;
  const byKey = nextPosts.get(session) ?? new Map<string, NextPost>();
  const next = byKey.get(key) ?? { store: new DraftStore(() => session.isStarted), shownRows: new ShownRows(own) };
  nextPosts.set(session, byKey.set(key, next));
  return next;
}

export function useDraft(address: Address): [Draft, DraftStore] {
  const { store } = useNextPost(address);
  return [useSyncExternalStore(store.subscribe, store.get, store.get), store];
}

/** Pass no `address` unless it is known to be valid. */
export function useShownRows(address: Address | undefined): ShownRows {
  return useNextPost(address).shownRows;
}
