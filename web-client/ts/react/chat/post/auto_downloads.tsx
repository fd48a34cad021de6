/** Whether a picture loads by itself depends on who sent it. This file reads the contacts, and tells the pictures of one conversation. */
import { createContext, type ReactNode, useContext, useEffect, useMemo, useState } from "react";
import { LiveValue, watchEvents } from "../../../conversations/live.js";
import type { LoadState } from "../../../conversations/rules/load_state.js";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import type { Endpoint } from "../../../endpoint/endpoint.js";
import type { FilePart } from "../../../rules/content/read.js";
import type { Contact } from "../../../rules/types.js";
import { useEndpoint } from "../../provider.js";
import { useLive } from "../../use_live.js";
import { autoDownloads, claimedPictures, knownAgents } from "../rules/pictures.js";

const Files = /* @__PURE__ */ createContext<ReadonlySet<FilePart> | undefined>(undefined);

interface ContactsSnapshot extends LoadState {
  readonly contacts: readonly Contact[];
}

const LOADING: ContactsSnapshot = { isLoading: true, error: undefined, contacts: [] };

function liveContacts(endpoint: Endpoint): LiveValue<ContactsSnapshot> {
  return new LiveValue(endpoint, {
    initial: LOADING,
    read: async () => ({ isLoading: false, error: undefined, contacts: await endpoint.contacts() }),
    watch: watchEvents(endpoint, ({ kind }) => kind === "contacts" || kind === "missed"),
  });
}

/** Reads nothing in a conversation without pictures of others. */
function useContacts(rows: readonly Row[]): readonly Contact[] {
  const endpoint = useEndpoint();
  const pictures = rows.filter((row) => !row.mine && claimedPictures(row).length > 0);
  const isNeeded = pictures.length > 0;
  const live = useMemo(() => (endpoint && isNeeded ? liveContacts(endpoint) : undefined), [endpoint, isNeeded]);
  const snapshot = useLive(live, LOADING);
  // A read that has failed may have missed a block.
  const { contacts } = snapshot.error === undefined ? snapshot : LOADING;

  // An own post makes all members known, here or in another conversation, and no event says so.
  const known = knownAgents(contacts);
  const lastInDoubt = pictures.findLast(({ author }) => !known.has(author))?.key;
  const hasPosted = rows.some(({ author, status }) => author === endpoint?.address && status !== "waiting");
  useEffect(() => {
    if (lastInDoubt !== undefined) live?.refresh();
  }, [live, lastInDoubt, hasPosted]);
  return contacts;
}

/** Keeps an equal set. Otherwise each signature of a post would render every picture again. */
function useStableSet<T>(next: ReadonlySet<T>): ReadonlySet<T> {
  const [kept, setKept] = useState(next);
  if (kept.size === next.size && [...next].every((item) => kept.has(item))) return kept;
  setKept(next);
  return next;
}

interface AutoDownloadsProps {
  readonly view: ConversationSnapshot;
  readonly children: ReactNode;
}

export function AutoDownloads({ view: { rows, invitation, isBlocked }, children }: AutoDownloadsProps): ReactNode {
  const contacts = useContacts(rows);
  const files = useMemo(
    () => autoDownloads({ rows, invitation, isBlocked }, contacts),
    [rows, invitation, isBlocked, contacts],
  );
  return <Files.Provider value={useStableSet(files)}>{children}</Files.Provider>;
}

/** Whether this part of a row may be downloaded without a click. */
export const useIsAutoDownload = (file: FilePart): boolean => useContext(Files)?.has(file) ?? false;
