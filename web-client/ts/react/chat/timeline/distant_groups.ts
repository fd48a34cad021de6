/**
 * Marks the groups of rows that are far from the viewport with `data-distant`, for which the styles set
 * `content-visibility: auto`. The browser then skips their layout and painting, but their posts can still be searched,
 * selected, focused and read by screen readers.
 *
 * Setting that property on every group would be simpler. However, the browser would have to guess the height of a group
 * that it has never shown, so posts would shift during scrolling. It would also clip an app's popover to its group.
 */
import { listIn } from "./element_queries.js";

/** How far from the viewport a group becomes distant. It exceeds the distance at which pictures are drawn. */
const MARGIN = "200% 0px";
/** How long screen reader announcements stay suppressed in a group that is no longer distant. */
const QUIET_MS = 1_000;

/**
 * Returns whether groups may be skipped. Before version 26, Safari's search ignores skipped content. That cannot be
 * detected, so this tests for `beforematch`, which Safari added soon after. A test runner's DOM may lack the observers.
 */
const canSkip = (frame: HTMLElement): boolean =>
  "onbeforematch" in frame && typeof IntersectionObserver !== "undefined" && typeof ResizeObserver !== "undefined";

/**
 * Returns whether a group must be drawn wherever it is. New posts arrive below the last certified one, and screen
 * readers must announce them. Browsers should exempt the focus, a dialog and the selection themselves, but WebKit
 * misses those that predate the mark. Any selection counts, because a shadow root hides where it is.
 */
function isInUse(group: Element): boolean {
  const { activeElement } = group.getRootNode() as Document | ShadowRoot;
  return (
    !group.nextElementSibling?.querySelector('[data-status="certified"]') ||
    group.contains(activeElement) ||
    group.querySelector("dialog[open]") !== null ||
    group.ownerDocument.getSelection()?.type === "Range"
  );
}

/** Sets or clears the mark. A browser may rebuild the group's accessibility nodes then, which must not be announced. */
function setDistant(group: Element, isDistant: boolean): void {
  if (group.hasAttribute("data-distant") === isDistant) return;
  group.toggleAttribute("data-distant", isDistant);
  // On the group itself, the attribute would put a node between the list and its items.
  const items = [...group.children];
  const announce = (): void => items.forEach((item) => item.removeAttribute("aria-live"));
  if (isDistant) for (const item of items) item.setAttribute("aria-live", "off");
  else setTimeout(() => group.hasAttribute("data-distant") || announce(), QUIET_MS);
}

function markGroups(entries: readonly IntersectionObserverEntry[]): void {
  // A group in a hidden chat has no height that the browser could remember.
  for (const { target, isIntersecting, boundingClientRect } of entries)
    if (boundingClientRect?.height > 0) setDistant(target, !isIntersecting && !isInUse(target));
}

/**
 * Starts marking the groups in the scroll container `frame`, including those that are added later. Returns a function
 * that stops.
 */
export function markDistantGroups(frame: HTMLElement): (() => void) | undefined {
  const list = listIn(frame);
  if (list === null || !canSkip(frame)) return undefined;
  const distances = new IntersectionObserver(markGroups, { root: frame, rootMargin: MARGIN });
  /** Observes every group afresh, because an observer reports only a group's first state and its changes. */
  const checkAll = (): void => {
    distances.disconnect();
    for (const group of list.children) distances.observe(group);
  };
  // When a group is added or removed, the others are checked too, because they may no longer be in use.
  const changes = new MutationObserver(checkAll);
  changes.observe(list, { childList: true });

  /** Has the browser lay out every group once, because the heights that it remembers are for another width. */
  const measureAll = (): void => {
    for (const group of list.children) setDistant(group, false);
    checkAll();
  };
  let width: number | undefined;
  let nextFrame = 0;
  const sizes = new ResizeObserver(() => {
    if (frame.clientWidth === width) return;
    width = frame.clientWidth;
    // Resizing an observed element inside the callback would make the browser report an error.
    nextFrame = requestAnimationFrame(measureAll);
  });
  sizes.observe(frame);

  return () => {
    cancelAnimationFrame(nextFrame);
    for (const observer of [distances, changes, sizes]) observer.disconnect();
  };
}
