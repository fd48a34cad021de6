/** Creates a component's `ChatPresenter` from its props, and logs any invalid values. */
import { useMemo } from "react";
import type { Party } from "../../rules/types.js";
import { useInvalidValueHandler } from "./callback_guards.js";
import { type ChatAppearance, ChatPresenter } from "./presenter.js";
import { useStableSet } from "./use_stable_set.js";

/**
 * Returns a `ChatPresenter` that is memoised until the strings, the locale, the witnesses or the date change, so that
 * unchanged posts are not re-rendered.
 */
export function usePresenter({ labels, locale }: ChatAppearance, witnesses: readonly Party[] = []): ChatPresenter {
  const onInvalid = useInvalidValueHandler();
  const today = new Date().setHours(0, 0, 0, 0);
  const stableWitnesses = useStableSet(new Set(witnesses));
  return useMemo(
    () => new ChatPresenter({ labels, locale }, new Date(today), onInvalid, [...stableWitnesses]),
    [labels, locale, today, onInvalid, stableWitnesses],
  );
}
