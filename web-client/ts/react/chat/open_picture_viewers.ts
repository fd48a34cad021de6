/**
 * Tracks which picture viewers are open. A viewer fills the window, so it covers every chat on the page, including
 * chats in other shadow roots, from which no selector could find it.
 */

const open = /* @__PURE__ */ new Set<Element>();
const listeners = /* @__PURE__ */ new Set<() => void>();

export const isViewerOpen = (): boolean => open.size > 0;

export function markViewerOpen(dialog: Element): void {
  open.add(dialog);
}

/** Records a viewer as closed and notifies the listeners. Does nothing if `dialog` is already recorded as closed. */
export function markViewerClosed(dialog: Element): void {
  if (open.delete(dialog)) for (const listener of listeners) listener();
}

/** Calls `listener` whenever a picture viewer closes. Returns a function that unsubscribes it. */
export function onViewerClosed(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}
