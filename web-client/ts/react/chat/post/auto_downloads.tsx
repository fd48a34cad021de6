/** Whether a picture loads by itself depends on who sent it. This file reads the contacts, and tells the pictures of one conversation. */
import { createContext, type ReactNode, useContext, useEffect, useMemo, useState } from "react";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import type { FilePart } from "../../../rules/content/read.js";
import type { Contact } from "../../../rules/types.js";
import { useEndpoint } from "../../provider.js";
import { autoDownloads, claimedPictures } from "../rules/pictures.js";

const Files = /* @__PURE__ */ createContext<ReadonlySet<FilePart> | undefined>(undefined);

/** Reads nothing in a conversation without pictures of others. */
function useContacts(rows: readonly Row[]): readonly Contact[] {
  const endpoint = useEndpoint();
  const [contacts, setContacts] = useState<readonly Contact[]>([]);
  const lastPicture = rows.findLast((row) => !row.mine && claimedPictures(row).length > 0)?.key;
  // An own post makes all members known, and no event says so.
  const hasPosted = rows.some(({ author, status }) => author === endpoint?.address && status !== "waiting");
  useEffect(() => {
    if (endpoint === undefined || lastPicture === undefined) return undefined;
    const watching = new AbortController();
    const { signal } = watching;
    const read = async (): Promise<void> => {
      const current = await endpoint.contacts();
      if (!signal.aborted) setContacts(current);
    };
    const follow = async (): Promise<void> => {
      for await (const { kind } of endpoint.events({ signal }))
        if (kind === "contacts" || kind === "missed") await read();
    };
    Promise.all([follow(), read()]).catch((error: unknown) => {
      if (signal.aborted) return;
      setContacts([]);
      endpoint.log.onFailure("reading the contacts")(error);
    });
    return () => watching.abort();
  }, [endpoint, lastPicture, hasPosted]);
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
