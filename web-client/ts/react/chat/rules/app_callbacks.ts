/**
 * Shields the chat from exceptions in app code. An app's callbacks receive content written by strangers, and its
 * translation table may be missing an entry. If either threw during a render, React would unmount the whole app on
 * every visit, so the chat runs all such code through `tryAppCallback`. Does no I/O.
 */
import { isError } from "../../../rules/util/type_guards.js";

/** Called whenever a value supplied by the app is rejected. `value` identifies it, for example `labels.displayName`. */
export type InvalidValueHandler = (value: string, reason: string) => void;

/** Describes a thrown error for the log. It includes only the error's name, because the message may quote a post. */
export const describeThrown = (error: unknown): string => `it threw ${isError(error) ? error.name : typeof error}`;

/**
 * Runs app code and returns its result. If `run` throws, reports that to `onInvalid` under the name `value` and returns
 * `undefined`.
 */
export function tryAppCallback<Result>(
  value: string,
  run: () => Result,
  onInvalid: InvalidValueHandler,
): { readonly result: Result } | undefined {
  try {
    return { result: run() };
  } catch (error) {
    onInvalid(value, describeThrown(error));
    return undefined;
  }
}

/**
 * Returns `value` if it is a non-empty string, and otherwise `undefined`. An app may pass through a field of a
 * stranger's data, which can have any type.
 */
export const asNonEmptyString = (value: unknown): string | undefined =>
  typeof value === "string" && value !== "" ? value : undefined;
