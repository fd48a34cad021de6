/** Joins a chat's scrolling element to the rule of what its reader has seen: it observes the unread rows, and marks the seen ones as read. */
import { useEffect, useMemo, useRef, useState } from "react";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import type { ConversationActions } from "../../../conversations/types.js";
import { useEndpoint } from "../../provider.js";
import { useLayoutEffect } from "../../use_layout_effect.js";
import { useStableCallback } from "../../use_stable_callback.js";
import type { ChatFacts } from "../rules/notices.js";
import { ReadProgress, type Sighting } from "../rules/read_progress.js";
import { ScreenObserver } from "./screen_observer.js";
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
  readonly getShown: () => readonly Row[] | undefined;
  /** How many posts of others lie below what the person has seen. */
  readonly unseenBelow: number;
  readonly missed: ChatFacts["missed"];
  readonly goToMissed: () => Promise<void>;
  readonly dismissMissed: () => Promise<void>;
  /** The view's `send`. While the store is checked no row looks unread, so this checks again what `getShown` has returned. */
  readonly send: ConversationActions["send"];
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

/** Reports whether the chat is on the screen, and which of these rows are. Both functions must be stable. */
function useScreen(
  element: HTMLElement | null,
  rows: readonly Row[],
  onShown: (sightings: readonly Sighting[]) => void,
  onHidden: () => void,
): void {
  const observer = useRef<ScreenObserver | undefined>(undefined);
  useLayoutEffect(() => {
    // The DOM of a test runner may have no observers.
    if (element === null || typeof IntersectionObserver === "undefined") return undefined;
    const started = (observer.current = new ScreenObserver(element, { onShown, onHidden }));
    return () => started.stop();
  }, [element, onShown, onHidden]);
  useLayoutEffect(() => observer.current?.observe(new Set(rows.map(({ hash }) => hash))));
}

/** Keeps the reader's place. The line "New" stays on the screen when she returns, and so does the start of a post that arrives. */
function useScroller(element: HTMLElement | null, rows: readonly Row[], progress: ReadProgress): Scroller | undefined {
  const opensAt = progress.opensAt(rows);
  const arrival = progress.firstArrivalOf(rows);
  const scroller = useMemo(() => (element === null ? undefined : new Scroller(element)), [element]);
  useLayoutEffect(() => scroller?.watch(), [scroller]);
  // This forces a layout, so a signature does not run it. If a row changes its size, `watch` notices that.
  useLayoutEffect(() => {
    const line = opensAt !== undefined && element?.querySelector<HTMLElement>(".conclave-first-new");
    const stop = line || (arrival !== undefined && scroller?.isAtEnd && scroller.postAt(arrival));
    if (stop) scroller?.stopAt(stop);
    else scroller?.clearStop();
    if (rows.length > 0) scroller?.keepPlace();
  }, [element, scroller, rows.length, opensAt, arrival]);
  return scroller;
}

export function useReadProgress(view: ConversationSnapshot & ConversationActions): ReadProgressState {
  const { rows, unread, markRead } = view;
  const isLoadingUnread = useUnreadPages(view);
  const [element, ref] = useState<HTMLElement | null>(null);
  const [progress, setProgress] = useState(new ReadProgress());
  // Her first key can come before React has rendered a change.
  const latest = useRef(progress);
  const update = useStableCallback((next: ReadProgress) => setProgress((latest.current = next)));

  const scroller = useScroller(element, rows, progress);
  const onShown = useStableCallback((sightings: readonly Sighting[]) => update(latest.current.see(rows, sightings)));
  const onHidden = useStableCallback(() => update(latest.current.hide()));
  const unseen = progress.unseenOf(rows);
  // The pages that load only flash by.
  useScreen(element, isLoadingUnread ? [] : unseen, onShown, onHidden);
  useLayoutEffect(() => {
    if (isLoadingUnread) update(latest.current.reopen());
  }, [isLoadingUnread, update]);

  // Unread posts may also lie only above the loaded rows.
  const isRestAbove = unread > 0 && !progress.isAway && !rows.some(({ isUnread }) => isUnread);
  const seen = useMemo(() => (isRestAbove ? rows : progress.seenOf(rows)), [isRestAbove, progress, rows]);
  const log = useEndpoint()?.log;
  const isDue = seen.some(({ isUnread }) => isUnread) || isRestAbove;
  useEffect(() => {
    // After a failure the rows stay unread, which the list shows.
    if (isDue && !isLoadingUnread && log) markRead(seen).catch(log.onFailure("marking posts as read"));
  }, [isDue, isLoadingUnread, log, markRead, seen]);

  const getShown = useStableCallback(() =>
    view.isLoading || isLoadingUnread ? undefined : latest.current.shownOf(rows),
  );
  const send: ConversationActions["send"] = (content, options) =>
    view.send(content, { ...options, shown: latest.current.shownOf(rows, options?.shown) });
  const onAnswer = useStableCallback(() => {
    update(latest.current.answer());
    scroller?.follow();
  });
  const [firstMissed] = progress.missedOf(rows);
  const dismissible = progress.dismissibleOf(rows);
  return {
    ref,
    scroller,
    isLoadingUnread,
    getShown,
    // At the end, only the page around the chat hides posts, and no button of ours would show them.
    unseenBelow: scroller?.isAtEnd ? 0 : progress.countBelow(rows),
    missed: firstMissed && { canDismiss: dismissible.length > 0 },
    goToMissed: async () => firstMissed && scroller?.goTo(rows.indexOf(firstMissed), "start"),
    dismissMissed: () => markRead(dismissible),
    send,
    firstNew: progress.firstNewOf(rows),
    onAnswer,
  };
}
