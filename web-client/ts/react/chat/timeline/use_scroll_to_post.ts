/** Scrolls to a quoted post, first loading older pages until that post has a row. */
import { useEffect, useRef } from "react";
import type { ConversationSnapshot } from "../../../conversations/rules/types.js";
import type { ConversationActions } from "../../../views/types.js";
import { useStableCallback } from "../../use_stable_callback.js";
import type { Scroller } from "./scroller.js";

/**
 * Returns a function that scrolls to the post with a given hash, loading older pages as needed. The number of pages is
 * bounded, because a view quotes only posts that it has already read from the store.
 */
export function useScrollToPost(
  view: ConversationSnapshot & ConversationActions,
  scroller: Scroller | undefined,
): (hash: string) => void {
  const target = useRef<string | undefined>(undefined);
  const goTo = useStableCallback((hash: string) => {
    const index = view.rows.findIndex((row) => row.hash === hash);
    target.current = index === -1 && view.hasOlder ? hash : undefined;
    if (target.current === undefined) scroller?.goToPost(index);
    else void view.loadOlder();
  });
  const firstKey = view.rows[0]?.key;
  useEffect(() => {
    if (firstKey !== undefined && target.current !== undefined) goTo(target.current);
  }, [firstKey, goTo]);
  return goTo;
}
