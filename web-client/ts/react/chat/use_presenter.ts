/** Makes a component's `Presenter` from its props, and logs the values that it cannot use. */
import { useMemo } from "react";
import { useOnInvalid } from "./app_code.js";
import { type ChatAppearance, Presenter } from "./presenter.js";

/** Returns the same presenter until the words, the language or the day change, so that unchanged posts are not rendered again. */
export function usePresenter({ words, locale }: ChatAppearance): Presenter {
  const onInvalid = useOnInvalid();
  const today = new Date().setHours(0, 0, 0, 0);
  return useMemo(() => new Presenter({ words, locale }, new Date(today), onInvalid), [words, locale, today, onInvalid]);
}
