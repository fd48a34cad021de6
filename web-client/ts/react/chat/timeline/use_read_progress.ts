/**
 * Connects the chat's scroll container to `ReadProgress`: observes the unread rows, and marks them as read once they
 * have been seen.
 */
import { useEffect, useMemo, useRef, useState } from "react";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import type { ConversationActions } from "../../../views/types.js";
import { useEndpoint } from "../../provider.js";
import { useLayoutEffect } from "../../use_layout_effect.js";
import { useStableCallback } from "../../use_stable_callback.js";
import type { ChatState } from "../rules/notice_banners.js";
import { dismissibleCount, fromFirstUnread, ReadProgress, type PostVisibility } from "../rules/read_progress.js";
import { markDistantGroups } from "./distant_groups.js";
import { findPosts } from "./element_queries.js";
import { PostVisibilityObserver } from "./post_visibility_observer.js";
import { Scroller } from "./scroller.js";
import { internalsOf } from "../../../endpoint/internals.js";

/**
 * The maximum number of older pages that are loaded automatically to reach unread posts. Other members control how many
 * unread posts there are.
 */
const UNREAD_PAGES_MAX = 9;

export interface ReadProgressState {
  /** The `ref` for the scroll container, whose only child must contain the posts. */
  readonly ref: (element: HTMLElement | null) => void;
  readonly scroller: Scroller | undefined;
  /** Whether older pages with unread posts are still being loaded. */
  readonly isLoadingUnread: boolean;
  /**
   * Returns the rows that a post started now may list as seen, or `undefined` while the conversation or its unread
   * pages are loading.
   */
  readonly getShown: () => readonly Row[] | undefined;
  /** The number of unseen posts from other members below the last row that the user has seen. */
  readonly unseenBelow: number;
  readonly missed: ChatState["missed"];
  readonly goToMissed: () => Promise<void>;
  readonly dismissMissed: () => Promise<void>;
  /**
   * Calls the view's `send`, after removing any rows that the user has not seen from the `shown` option. `getShown`
   * already does this, but its result may include too many rows if it was called while the store was still being
   * verified, when no row appears unread.
   */
  readonly send: ConversationActions["send"];
  readonly firstNew: string | undefined;
  /** Removes the "New" divider and scrolls to the end. Call it when the user has sent a post. */
  readonly onPostSent: () => void;
}

/** Loads older pages as long as they contain unread posts. Returns whether it is still loading. */
function useLoadUnreadPages(view: ConversationSnapshot & ConversationActions): boolean {
  const [pages, setPages] = useState(0);
  const isDue = view.gap === "unread" && pages < UNREAD_PAGES_MAX;
  const loadOlder = useStableCallback(view.loadOlder);
  useEffect(() => {
    if (isDue) void loadOlder().then(() => setPages(pages + 1));
  }, [isDue, loadOlder, pages]);
  return isDue;
}

/** Returns the unread rows that precede the loaded ones, reading no further back than the oldest of them. */
async function findOlderUnreadRows({ rows, unread, scan }: ConversationSnapshot & ConversationActions): Promise<Row[]> {
  const start = rows[0]?.entry?.position ?? 0;
  const count = unread - rows.filter(({ isUnread }) => isUnread).length;
  const found: Row[] = [];
  for await (const row of scan()) {
    if (row.isUnread && row.entry !== undefined && row.entry.position < start) found.push(row);
    if (found.length >= count) break;
  }
  return found;
}

/**
 * Reports whether the chat is on screen, and which of `rows` are visible. Both callbacks must have stable identities.
 */
function usePostVisibilityObserver(
  element: HTMLElement | null,
  rows: readonly Row[],
  onShown: (visibilities: readonly PostVisibility[]) => void,
  onHidden: () => void,
): void {
  const observer = useRef<PostVisibilityObserver | undefined>(undefined);
  useLayoutEffect(() => {
    // A test runner's DOM may not implement `IntersectionObserver`.
    if (element === null || typeof IntersectionObserver === "undefined") return undefined;
    const started = (observer.current = new PostVisibilityObserver(element, { onShown, onHidden }));
    return () => started.stop();
  }, [element, onShown, onHidden]);
  useLayoutEffect(() => observer.current?.observe(rows));
}

/**
 * Returns a `Scroller` that preserves the reading position. It keeps the "New" divider above the row `opensAt` on
 * screen when the user returns, and the start of the row `arrival` when it arrives.
 */
function useScroller(
  element: HTMLElement | null,
  rowCount: number,
  opensAt: string | undefined,
  arrival: string | undefined,
): Scroller | undefined {
  const scroller = useMemo(() => (element === null ? undefined : new Scroller(element)), [element]);
  useLayoutEffect(() => scroller?.watchScrollAndResize(), [scroller]);
  useEffect(() => (element === null ? undefined : markDistantGroups(element)), [element]);
  // This effect forces a layout, so it must not run for every signature. `watchScrollAndResize` handles rows that
  // change size.
  useLayoutEffect(() => {
    const line = opensAt !== undefined && element?.querySelector<HTMLElement>(".conclave-first-new");
    const isFollowing = element !== null && arrival !== undefined && scroller?.isAtEnd;
    const stop = line || (isFollowing && findPosts(element, new Set([arrival])).get(arrival));
    if (stop) scroller?.limitAutoScroll(stop);
    else scroller?.clearAutoScrollLimit();
    if (rowCount > 0) scroller?.restorePosition();
  }, [element, scroller, rowCount, opensAt, arrival]);
  return scroller;
}

export function useReadProgress(view: ConversationSnapshot & ConversationActions): ReadProgressState {
  const { rows, markRead } = view;
  const isLoadingUnread = useLoadUnreadPages(view);
  const [element, ref] = useState<HTMLElement | null>(null);
  const [progress, setProgress] = useState(new ReadProgress());
  // The user's first keystroke can arrive before React has rendered the latest progress.
  const latest = useRef(progress);
  const update = useStableCallback((next: ReadProgress) => setProgress((latest.current = next)));

  const recent = useMemo(() => fromFirstUnread(rows), [rows]);
  const scroller = useScroller(
    element,
    rows.length,
    progress.initialScrollKey(recent),
    progress.firstJustArrivedKey(recent),
  );
  const onShown = useStableCallback((visibilities: readonly PostVisibility[]) =>
    update(latest.current.recordVisibility(rows, visibilities)),
  );
  const onHidden = useStableCallback(() => update(latest.current.markHidden()));
  const unseen = progress.unseenRows(recent);
  // Rows only flash past while unread pages are loading, so they do not count as seen.
  usePostVisibilityObserver(element, isLoadingUnread ? [] : unseen, onShown, onHidden);
  useLayoutEffect(() => {
    // A group that is shown again opens at its first unread post, like one whose unread pages have loaded.
    if (isLoadingUnread || view.isHidden) update(latest.current.unpinNewDivider());
  }, [isLoadingUnread, view.isHidden, update]);

  const seen = useMemo(() => progress.seenRows(recent), [progress, recent]);
  const endpoint = useEndpoint();
  const log = endpoint && internalsOf(endpoint).log;
  const isDue = seen.some(({ isUnread }) => isUnread);
  useEffect(() => {
    // If this fails, the rows stay unread, which the conversation list shows.
    if (isDue && !isLoadingUnread && log) markRead(seen).catch(log.failureHandler("marking posts as read"));
  }, [isDue, isLoadingUnread, log, markRead, seen]);

  const getShown = useStableCallback(() =>
    view.isLoading || isLoadingUnread ? undefined : latest.current.rowsToReportSeen(rows),
  );
  const send: ConversationActions["send"] = (content, options) =>
    view.send(content, { ...options, shown: latest.current.rowsToReportSeen(rows, options?.shown) });
  const onPostSent = useStableCallback(() => {
    update(latest.current.recordPostSent());
    scroller?.stickToEnd();
  });
  const [firstMissed] = progress.skippedRows(recent);
  const dismissible = progress.dismissibleRows(recent);
  const hasOlderUnread = view.gap === "unread";
  const canDismiss = hasOlderUnread ? dismissibleCount(rows) > 0 : dismissible.length > 0;
  return {
    ref,
    scroller,
    isLoadingUnread,
    getShown,
    // If the timeline is scrolled to the end, posts can be out of view only because of the surrounding page. The "new
    // posts" button could not reveal those, so do not count them.
    unseenBelow: scroller?.isAtEnd ? 0 : progress.countUnseenBelow(recent),
    missed: firstMissed || hasOlderUnread ? { canDismiss } : undefined,
    goToMissed: async () => firstMissed && scroller?.goToPost(rows.indexOf(firstMissed), "start"),
    dismissMissed: async () => markRead([...dismissible, ...(hasOlderUnread ? await findOlderUnreadRows(view) : [])]),
    send,
    firstNew: progress.firstNewRowKey(recent),
    onPostSent,
  };
}
