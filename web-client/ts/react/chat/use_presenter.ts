/** Creates a component's `Presenter` from its props, and logs any invalid values. */
import { useMemo } from "react";
import { useOnInvalid } from "./callback_guards.js";
import { type ChatAppearance, Presenter } from "./presenter.js";

/**
 * Returns a `Presenter` that is memoised until the strings, the locale or the date change, so that unchanged posts are
 * not re-rendered.
 */
export function usePresenter({ labels, locale }: ChatAppearance): Presenter {
  const onInvalid = useOnInvalid();
  const today = new Date().setHours(0, 0, 0, 0);
  return useMemo(
    () => new Presenter({ labels, locale }, new Date(today), onInvalid),
    [labels, locale, today, onInvalid],
  );
}
