/** Joins a chat's scrolling element to the rule of what its reader has seen: it measures after each change, and marks those rows as read. */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "react";
import type { ConversationSnapshot, Row } from "../conversations/rules/types.js";
import type { ConversationActions } from "../conversations/types.js";
import { useEndpoint } from "../react/provider.js";
import { Reading } from "./rules/reading.js";
import { Scroller } from "./scroller.js";

export interface ReadingState {
  /** The `ref` of the element that scrolls. Its one child has the posts. */
  readonly ref: (element: HTMLElement | null) => void;
  readonly scroller: Scroller | undefined;
  readonly seen: readonly Row[];
  /** How many posts of others lie below what the person has seen. */
  readonly unseen: number;
  readonly firstNew: string | undefined;
  /** Call this when the person has sent a post. */
  readonly onAnswer: () => void;
}

export function useReading({ rows, unread, markRead }: ConversationSnapshot & ConversationActions): ReadingState {
  const [element, ref] = useState<HTMLElement | null>(null);
  const scroller = useMemo(() => (element === null ? undefined : new Scroller(element)), [element]);
  const [reading, setReading] = useState(new Reading());
  const revealed = useRef<string | undefined>(undefined);

  useLayoutEffect(() => {
    if (element === null || scroller === undefined) return undefined;
    const look = (): void => {
      if (!scroller.isOnScreen) return setReading(reading.hide());
      // The line "New" decides where the chat scrolls, and only then is it known what she sees.
      const shown = reading.show(rows);
      setReading(shown === reading ? reading.see(rows, scroller.reached) : shown);
    };
    const update = (): void => (scroller.keepPlace(), look());
    scroller.keepPlace();
    const line = revealed.current === reading.firstNew ? null : element.querySelector(".conclave-first-new");
    revealed.current = reading.firstNew;
    if (line !== null) scroller.reveal(line);
    look();

    const stopping = new AbortController();
    const { signal } = stopping;
    element.addEventListener("scroll", () => (scroller.onScroll(), look()), { signal, passive: true });
    element.ownerDocument.addEventListener("visibilitychange", update, { signal });
    // The DOM of a test runner may have no observer.
    const sizes = typeof ResizeObserver === "undefined" ? undefined : new ResizeObserver(update);
    for (const box of [element, ...element.children]) sizes?.observe(box);
    return () => (stopping.abort(), sizes?.disconnect());
  }, [element, scroller, rows, reading]);

  const seen = useMemo(() => reading.seenOf(rows), [reading, rows]);
  const log = useEndpoint()?.log;
  // Unread posts may also lie above the loaded rows.
  const isDue = seen.some(({ isUnread }) => isUnread) || (unread > 0 && seen.length === rows.length);
  useEffect(() => {
    // After a failure the rows stay unread, which the list shows.
    if (isDue && log && scroller?.isOnScreen) markRead(seen).catch(log.onFailure("marking posts as read"));
    return undefined;
  }, [isDue, log, seen, reading]);

  function onAnswer(): void {
    setReading(reading.answer());
    scroller?.follow();
  }
  return { ref, scroller, seen, unseen: reading.unseenIn(rows), firstNew: reading.firstNew, onAnswer };
}
