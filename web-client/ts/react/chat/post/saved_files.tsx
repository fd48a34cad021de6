/** Tells a post's files whether this device has them, and lets a picture on screen be fetched ahead of the others. */
import { createContext, type ReactNode, useContext, useMemo } from "react";
import { otherParties } from "../../../conversations/rules/membership.js";
import type { ConversationSnapshot } from "../../../conversations/rules/types.js";
import { internalsOf } from "../../../endpoint/internals.js";
import { canonicalAddress } from "../../../rules/addresses.js";
import type { FilePart } from "../../../rules/content/read.js";
import type { Address, Party } from "../../../rules/types.js";
import { useEndpoint } from "../../provider.js";
import { useStableCallback } from "../../use_stable_callback.js";

export interface SavedFiles {
  readonly unsaved: ConversationSnapshot["unsavedFiles"];
  /** The other members, who may have a file that is gone. */
  readonly others: readonly Party[];
  /** Waits until the page has saved a file, if it is going to, so that it is downloaded only once. Never rejects. */
  readonly saveFirst: (file: FilePart, signal: AbortSignal) => Promise<void>;
}

const Context = /* @__PURE__ */ createContext<SavedFiles>({
  unsaved: {},
  others: [],
  saveFirst: async () => undefined,
});

interface SavedFilesProviderProps {
  readonly address: Address;
  readonly view: ConversationSnapshot;
  readonly children: ReactNode;
}

export function SavedFilesProvider({ address, view, children }: SavedFilesProviderProps): ReactNode {
  const endpoint = useEndpoint();
  const { unsavedFiles: unsaved, members, rows } = view;
  const saveFirst = useStableCallback(async ({ digest, size }: FilePart, signal: AbortSignal) => {
    const row = unsaved[digest] && rows.find(({ files }) => files.some((file) => file.digest === digest));
    if (endpoint === undefined || !row) return;
    const conversation = canonicalAddress(address, endpoint.address);
    const fetching = internalsOf(endpoint).client.call(
      "fetchFile",
      [conversation, row.author, row.hash, digest, size],
      signal,
    );
    // Expected: the download that follows fails in the same way, and reports it.
    await fetching.catch(() => undefined);
  });
  const others = useMemo(() => (endpoint ? otherParties(members, endpoint) : []), [endpoint, members]);
  const value = useMemo(() => ({ unsaved, others, saveFirst }), [unsaved, others, saveFirst]);
  return <Context.Provider value={value}>{children}</Context.Provider>;
}

export const useSavedFiles = (): SavedFiles => useContext(Context);
