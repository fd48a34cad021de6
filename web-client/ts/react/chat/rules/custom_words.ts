/** Checks every word that an app has given, and falls back to its default. Does no I/O. */
import { callApp, type OnInvalid } from "./app_calls.js";

/** The only word that may return `undefined`. */
const OPTIONAL_WORD = "tag";

type WordFunction = (...values: unknown[]) => unknown;

/** Returns words that have the types of their defaults, and that neither throw nor return anything but a text. */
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
  /** Runs code of the app. A getter is such code too. */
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
