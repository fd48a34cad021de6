/**
 * Provides the set of a conversation's pictures that may be downloaded automatically. That depends on who sent each
 * picture, so this file also loads the contacts.
 */
import { createContext, type ReactNode, useContext, useEffect, useMemo } from "react";
import { LiveValue, watchEvents } from "../../../views/live_value.js";
import type { LoadState } from "../../../conversations/rules/load_state.js";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import type { Endpoint } from "../../../endpoint/endpoint.js";
import type { FilePart } from "../../../rules/content/read.js";
import { knownAgents } from "../../../rules/known_agents.js";
import type { Contact } from "../../../rules/types.js";
import { useEndpoint } from "../../provider.js";
import { useLive } from "../../use_live.js";
import { picturesToAutoDownload, likelyPictures } from "../rules/picture_loading.js";
import { useStableSet } from "../use_stable_set.js";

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

/**
 * Returns the agent's contacts, kept up to date. They are loaded only if `withFiles`, those of `rows` that have files,
 * contains pictures from other members.
 */
function useContacts(rows: readonly Row[], withFiles: readonly Row[]): readonly Contact[] {
  const endpoint = useEndpoint();
  const pictures = withFiles.filter((row) => !row.mine && likelyPictures(row).length > 0);
  const isNeeded = pictures.length > 0;
  const live = useMemo(() => (endpoint && isNeeded ? liveContacts(endpoint) : undefined), [endpoint, isNeeded]);
  const snapshot = useLive(live, LOADING);
  // After a failed read, trust no contacts, because the stale list may not reflect a recent block.
  const { contacts } = snapshot.error === undefined ? snapshot : LOADING;

  // When the user posts to a conversation, all of its members become known contacts, but no event reports this. Reload
  // the contacts whenever a picture's author may have become known that way.
  const known = knownAgents(contacts);
  const lastInDoubt = pictures.findLast(({ author }) => !known.has(author))?.key;
  const hasPosted = isNeeded && rows.some(({ author, status }) => author === endpoint?.address && status !== "waiting");
  useEffect(() => {
    if (lastInDoubt !== undefined) live?.refresh();
  }, [live, lastInDoubt, hasPosted]);
  return contacts;
}

interface AutoDownloadsProviderProps {
  readonly view: ConversationSnapshot;
  readonly children: ReactNode;
}

export function AutoDownloadsProvider({
  view: { rows, invitation, isBlocked },
  children,
}: AutoDownloadsProviderProps): ReactNode {
  const withFiles = useMemo(() => rows.filter(({ parts }) => parts.some(({ kind }) => kind === "file")), [rows]);
  const contacts = useContacts(rows, withFiles);
  const files = useMemo(
    () => picturesToAutoDownload({ rows: withFiles, invitation, isBlocked }, contacts),
    [withFiles, invitation, isBlocked, contacts],
  );
  // A new set would re-render all pictures for every signature on a post.
  return <Files.Provider value={useStableSet(files)}>{children}</Files.Provider>;
}

/** Returns whether a post's file may be downloaded without a click. */
export const useIsAutoDownload = (file: FilePart): boolean => useContext(Files)?.has(file) ?? false;
