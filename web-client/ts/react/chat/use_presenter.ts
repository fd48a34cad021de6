/** Makes a component's `Presenter` from its props, and logs the values that it cannot use. */
import { useMemo } from "react";
import { useReadable } from "../provider.js";
import { type ChatAppearance, Presenter } from "./presenter.js";
import { warnOnce } from "./warn_once.js";

/** Returns the same presenter until the words, the language or the day change, so that unchanged posts are not rendered again. */
export function usePresenter({ words, locale }: ChatAppearance): Presenter {
  // There is no log until the endpoint opens. The next presenter then finds the same faults.
  const log = useReadable()?.log;
  const today = new Date().setHours(0, 0, 0, 0);
  return useMemo(
    () => new Presenter({ words, locale }, new Date(today), (value, reason) => log && warnOnce(log, value, reason)),
    [words, locale, today, log],
  );
}
