/** Makes a component's `Presenter` from its props, and logs the values that it cannot use. */
import { useMemo } from "react";
import type { Log } from "../../rules/log/log.js";
import { useReadable } from "../provider.js";
import { type ChatAppearance, Presenter } from "./presenter.js";

/** The values that each log was warned of. An app that writes its `words` inline gets a new presenter at every render. */
const warned = /* @__PURE__ */ new WeakMap<Log, Set<string>>();

function warnOnce(log: Log, value: string, reason: string): void {
  const values = warned.get(log) ?? new Set();
  if (values.has(value)) return;
  warned.set(log, values.add(value));
  log.warn("the chat shows a default in place of an invalid value", { value, reason });
}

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
