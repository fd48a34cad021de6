/** Joins a chat's scrolling element to the rule of what its reader has seen: it measures after each change, and marks those rows as read. */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "react";
import type { ConversationSnapshot, Row } from "../../conversations/rules/types.js";
import type { ConversationActions } from "../../conversations/types.js";
import { useEndpoint } from "../provider.js";
import { hasBuriedPosts, ReadProgress } from "./rules/read_progress.js";
import { Scroller } from "./scroller.js";

/** Another member chooses how many unread posts there are. */
const UNREAD_PAGES_MAX = 9;

export interface ReadProgressState {
  /** The `ref` of the element that scrolls. Its one child has the posts. */
  readonly ref: (element: HTMLElement | null) => void;
  readonly scroller: Scroller | undefined;
  /** `undefined` while the conversation or its unread pages load. */
  readonly seen: readonly Row[] | undefined;
  /** How many posts of others lie below what the person has seen. */
  readonly unseen: number;
  readonly firstNew: string | undefined;
  readonly isReplaced: (row: Row) => boolean;
  /** Call this when the person has sent a post. */
  readonly onAnswer: () => void;
}

/** Loads older pages while they have unread posts. Returns whether it is still doing so. */
function useUnreadPages(view: ConversationSnapshot & ConversationActions): boolean {
  const [pages, setPages] = useState(0);
  const isDue = hasBuriedPosts(view) && pages < UNREAD_PAGES_MAX;
  useEffect(() => void (isDue && view.loadOlder().then(() => setPages(pages + 1))), [isDue, pages]);
  return isDue;
}

export function useReadProgress(view: ConversationSnapshot & ConversationActions): ReadProgressState {
  const { rows, unread, markRead } = view;
  const isLoadingUnread = useUnreadPages(view);
  const [element, ref] = useState<HTMLElement | null>(null);
  const scroller = useMemo(() => (element === null ? undefined : new Scroller(element)), [element]);
  const [progress, setProgress] = useState(new ReadProgress());
  const revealed = useRef<string | undefined>(undefined);

  useLayoutEffect(() => {
    if (element === null || scroller === undefined) return undefined;
    const look = (): void => {
      if (isLoadingUnread || !scroller.isOnScreen) return setProgress(progress.hide());
      // The line "New" decides where the chat scrolls, and only then is it known what she sees.
      const shown = progress.show(rows);
      setProgress(shown === progress ? progress.see(rows, scroller.reached) : shown);
    };
    const update = (): void => (scroller.keepPlace(), look());
    scroller.keepPlace();
    const line = revealed.current === progress.firstNew ? null : element.querySelector(".conclave-first-new");
    revealed.current = progress.firstNew;
    if (line !== null && scroller.isFollowing) scroller.reveal(line);
    look();

    return scroller.watch(update, look);
  }, [element, scroller, rows, progress, isLoadingUnread]);

  const seen = useMemo(() => progress.seenOf(rows), [progress, rows]);
  const log = useEndpoint()?.log;
  // Unread posts may also lie above the loaded rows.
  const isDue = seen.some(({ isUnread }) => isUnread) || (unread > 0 && seen.length === rows.length);
  useEffect(() => {
    // After a failure the rows stay unread, which the list shows.
    if (isDue && !isLoadingUnread && log && scroller?.isOnScreen)
      markRead(seen).catch(log.onFailure("marking posts as read"));
    return undefined;
  }, [isDue, isLoadingUnread, log, seen, progress]);

  function onAnswer(): void {
    setProgress(progress.answer());
    scroller?.follow();
  }
  // At the end, only the page around the chat hides posts, and no button of ours would show them.
  const unseen = scroller?.isFollowing ? 0 : progress.unseenIn(rows);
  const isReplaced = (row: Row): boolean => progress.isReplaced(row);
  const isLoading = view.isLoading || isLoadingUnread;
  return {
    ref,
    scroller,
    seen: isLoading ? undefined : seen,
    unseen,
    firstNew: progress.firstNew,
    isReplaced,
    onAnswer,
  };
}
