/** Joins a chat's scrolling element to the rule of what its reader has seen: it measures which rows she has reached, and marks them as read. */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "react";
import type { ConversationSnapshot, Row } from "../../conversations/rules/types.js";
import type { ConversationActions } from "../../conversations/types.js";
import { useEndpoint } from "../provider.js";
import { useStableCallback } from "../use_stable_callback.js";
import { ReadProgress } from "./rules/read_progress.js";
import { Scroller } from "./scroller.js";

/** Another member chooses how many unread posts there are. */
const UNREAD_PAGES_MAX = 9;

export interface ReadProgressState {
  /** The `ref` of the element that scrolls. Its one child has the posts. */
  readonly ref: (element: HTMLElement | null) => void;
  readonly scroller: Scroller | undefined;
  /** Whether older pages with unread posts are still being loaded. */
  readonly isLoadingUnread: boolean;
  /** The `shown` of a post that she begins now; `undefined` while the conversation or its unread pages load. */
  readonly getSeen: () => readonly Row[] | undefined;
  /** How many posts of others lie below what the person has seen. */
  readonly unseen: number;
  readonly firstNew: string | undefined;
  /** Call this when the person has sent a post. */
  readonly onAnswer: () => void;
}

/** Loads older pages while they have unread posts. Returns whether it is still doing so. */
function useUnreadPages(view: ConversationSnapshot & ConversationActions): boolean {
  const [pages, setPages] = useState(0);
  const isDue = view.gap === "unread" && pages < UNREAD_PAGES_MAX;
  const loadOlder = useStableCallback(view.loadOlder);
  useEffect(() => {
    if (isDue) void loadOlder().then(() => setPages(pages + 1));
  }, [isDue, loadOlder, pages]);
  return isDue;
}

export function useReadProgress(view: ConversationSnapshot & ConversationActions): ReadProgressState {
  const { rows, unread, markRead } = view;
  const isLoadingUnread = useUnreadPages(view);
  const [element, ref] = useState<HTMLElement | null>(null);
  const scroller = useMemo(() => (element === null ? undefined : new Scroller(element)), [element]);
  const [progress, setProgress] = useState(new ReadProgress());
  const revealed = useRef<string | undefined>(undefined);

  const look = useStableCallback(() => {
    if (isLoadingUnread || !scroller?.isOnScreen) return setProgress(progress.hide());
    if (progress.isUpToDate(rows)) return;
    // The line "New" decides where the chat scrolls, and only then is it known what she sees.
    const shown = progress.show(rows);
    setProgress(shown === progress ? progress.see(rows, scroller.reached) : shown);
  });
  useLayoutEffect(() => scroller?.watch(look), [scroller, look]);
  useLayoutEffect(() => {
    const hasLineMoved = revealed.current !== progress.firstNew;
    // Measuring forces a layout. If a row that she has seen changes its size, `watch` notices that.
    if (scroller === undefined || (!hasLineMoved && progress.isUpToDate(rows))) return;
    scroller.keepPlace();
    const line = hasLineMoved && element?.querySelector(".conclave-first-new");
    revealed.current = progress.firstNew;
    if (line && scroller.isFollowing) scroller.reveal(line);
    look();
  }, [element, scroller, look, rows, progress, isLoadingUnread]);

  const seen = useMemo(() => progress.seenOf(rows), [progress, rows]);
  const log = useEndpoint()?.log;
  // Unread posts may also lie above the loaded rows.
  const isDue = seen.some(({ isUnread }) => isUnread) || (unread > 0 && seen.length === rows.length);
  useEffect(() => {
    // After a failure the rows stay unread, which the list shows.
    if (isDue && !isLoadingUnread && log && scroller?.isOnScreen)
      markRead(seen).catch(log.onFailure("marking posts as read"));
  }, [isDue, isLoadingUnread, log, markRead, scroller, seen]);

  const isLoading = view.isLoading || isLoadingUnread;
  const getSeen = useStableCallback(() => (isLoading ? undefined : seen));
  const onAnswer = useStableCallback(() => {
    setProgress(progress.answer());
    scroller?.follow();
  });
  // At the end, only the page around the chat hides posts, and no button of ours would show them.
  const unseen = scroller?.isFollowing ? 0 : progress.unseenIn(rows);
  return { ref, scroller, isLoadingUnread, getSeen, unseen, firstNew: progress.firstNew, onAnswer };
}
