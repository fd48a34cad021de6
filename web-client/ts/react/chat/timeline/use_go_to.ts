/** A quotation leads to its post, which may be on an older page. This hook loads pages until that post has a row, and scrolls to it. */
import { useEffect, useRef } from "react";
import type { ConversationSnapshot } from "../../../conversations/rules/types.js";
import type { ConversationActions } from "../../../conversations/types.js";
import { useStableCallback } from "../../use_stable_callback.js";
import type { Scroller } from "./scroller.js";

/** A view quotes only posts that it has read, which limits the pages. */
export function useGoTo(
  view: ConversationSnapshot & ConversationActions,
  scroller: Scroller | undefined,
): (hash: string) => void {
  const target = useRef<string | undefined>(undefined);
  const goTo = useStableCallback((hash: string) => {
    const index = view.rows.findIndex((row) => row.hash === hash);
    target.current = index === -1 && view.hasOlder ? hash : undefined;
    if (target.current === undefined) scroller?.goTo(index);
    else void view.loadOlder();
  });
  const firstKey = view.rows[0]?.key;
  useEffect(() => {
    if (firstKey !== undefined && target.current !== undefined) goTo(target.current);
  }, [firstKey, goTo]);
  return goTo;
}
