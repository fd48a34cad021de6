/**
 * Among four or more members, a post is certified before the slowest has signed it, and her signature then changes no row. She would look
 * absent for good. So this hook reads the newest posts once more, a moment after each change.
 */
import { useEffect, useState } from "react";
import { startTimer } from "../../time/timer.js";
import type { Address, HistoryEntry } from "../../rules/types.js";
import type { ConversationSnapshot } from "../../conversations/rules/types.js";
import { useEndpoint } from "../provider.js";
import { lacksSigners } from "./rules/post.js";

const POSTS = 4;
const AFTER_MS = 1_500;

/** Returns the entries that were read again, by their positions. */
export function useLateSigners(address: Address, view: ConversationSnapshot): ReadonlyMap<number, HistoryEntry> {
  const endpoint = useEndpoint();
  const [later, setLater] = useState<ReadonlyMap<number, HistoryEntry>>(new Map());
  const entries = view.rows.flatMap(({ entry }) => entry ?? []);
  const first = entries.slice(-POSTS).find((entry) => lacksSigners(entry, view.members.length))?.position;
  useEffect(() => {
    if (endpoint === undefined || first === undefined || view.hasNewer) return undefined;
    const read = async (): Promise<void> => {
      const page = await endpoint.history(address, { after: first });
      const next = new Map([...later].filter(([position]) => position >= (entries[0]?.position ?? 0)));
      for (const entry of page.entries) next.set(entry.position, entry);
      setLater(next);
    };
    return startTimer(() => void read().catch(endpoint.log.onFailure("reading late signatures")), AFTER_MS);
  }, [endpoint, address, first, view.rows]);
  return later;
}
