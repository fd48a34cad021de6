/** Creates a component's `ChatPresenter` from its props, and logs any invalid values. */
import { useMemo } from "react";
import { useInvalidValueHandler } from "./callback_guards.js";
import { type ChatAppearance, ChatPresenter } from "./presenter.js";

/**
 * Returns a `ChatPresenter` that is memoised until the strings, the locale or the date change, so that unchanged posts
 * are not re-rendered.
 */
export function usePresenter({ labels, locale }: ChatAppearance): ChatPresenter {
  const onInvalid = useInvalidValueHandler();
  const today = new Date().setHours(0, 0, 0, 0);
  return useMemo(
    () => new ChatPresenter({ labels, locale }, new Date(today), onInvalid),
    [labels, locale, today, onInvalid],
  );
}
