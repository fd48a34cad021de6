/**
 * An app's callbacks get what strangers wrote, and its words come from a table that can lack an entry. If either threw during a render,
 * React would remove the whole app, at every visit. So the chat runs all such code through `callApp`. Does no I/O.
 */
import { isError } from "../../../rules/util/kinds.js";

/** Is told each time that a value of the app is not used. `value` names it, as in `words.party`. */
export type OnInvalid = (value: string, reason: string) => void;

/** An error's message may quote a post, so this gives only its name. */
export const reasonOf = (error: unknown): string => `it threw ${isError(error) ? error.name : typeof error}`;

/** Returns `undefined` if `run` throws. */
export function callApp<Result>(
  value: string,
  run: () => Result,
  onInvalid: OnInvalid,
): { readonly result: Result } | undefined {
  try {
    return { result: run() };
  } catch (error) {
    onInvalid(value, reasonOf(error));
    return undefined;
  }
}

/** An app may pass on a field of a stranger's data, which need not be a string. */
export const asText = (value: unknown): string | undefined =>
  typeof value === "string" && value !== "" ? value : undefined;
