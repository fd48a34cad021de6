/**
 * Validates the custom strings that an app supplies in `words`, falling back to the default for each invalid one. Does
 * no I/O.
 */
import { callApp, type OnInvalid } from "./app_calls.js";

/** The only entry of `words` that may return `undefined`. */
const OPTIONAL_WORD = "tag";

type WordFunction = (...values: unknown[]) => unknown;

/**
 * Merges the app's `custom` strings over `defaults`. Each resulting entry has the same type as its default, and a
 * function that throws or returns an invalid result falls back to the default.
 */
export function checkedWords<Words extends object>(defaults: Words, custom: unknown, onInvalid: OnInvalid): Words {
  if (custom === undefined) return defaults;
  if (typeof custom !== "object" || custom === null) {
    onInvalid("words", "expected an object");
    return defaults;
  }
  const entries = Object.entries(defaults).map(([name, fallback]) => [
    name,
    name in custom ? checkedWord(custom, name, fallback, onInvalid) : fallback,
  ]);
  return Object.fromEntries(entries) as Words;
}

function checkedWord(custom: object, name: string, fallback: unknown, onInvalid: OnInvalid): unknown {
  /**
   * Runs app code, which includes property getters. Falls back to `otherwise` if it throws or its result's type is not
   * in `types`.
   */
  function attempt(run: () => unknown, types: readonly string[], otherwise: () => unknown): unknown {
    const call = callApp(`words.${name}`, run, onInvalid);
    if (call === undefined) return otherwise();
    const { result } = call;
    if (types.includes(typeof result)) return result;
    onInvalid(`words.${name}`, `expected a ${types.join(" or ")}, got ${result === null ? "null" : typeof result}`);
    return otherwise();
  }

  const word = attempt(
    () => Reflect.get(custom, name),
    [typeof fallback],
    () => fallback,
  );
  if (typeof word !== "function") return word;
  const results = name === OPTIONAL_WORD ? ["string", "undefined"] : ["string"];
  return (...values: unknown[]) =>
    attempt(
      () => word.apply(custom, values),
      results,
      () => (fallback as WordFunction)(...values),
    );
}
