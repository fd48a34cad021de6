/**
 * An app's words often come from a table or a translation library, which can lack an entry. If that threw during a render, React would
 * remove the whole app. So every word of the app is checked here, and falls back to its default. Does no I/O.
 */
import { describeError } from "../../../rules/util/foreign_error.js";

/** The only word that may return `undefined`. */
const OPTIONAL_WORD = "tag";

/** Is told each time that a value of the app is not used. `value` names it, as in `words.party`. */
export type OnInvalid = (value: string, reason: string) => void;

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
    try {
      const result = run();
      if (types.includes(typeof result)) return result;
      onInvalid(`words.${name}`, `expected a ${types.join(" or ")}, got ${result === null ? "null" : typeof result}`);
    } catch (error) {
      onInvalid(`words.${name}`, describeError(error));
    }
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
