/**
 * An ignored option hides a mistake, such as a token under a wrong name. So public functions refuse an options object with a name that they
 * do not know.
 */
import { invalidOptions } from "../errors.js";
import { tagOf } from "./kinds.js";

/** Lists each option of a type, or of every alternative of a union. The compiler refuses a list that lacks one, or has one too many. */
export type OptionNames<Options> = Readonly<Record<Options extends unknown ? keyof Options : never, true>>;

/** Throws unless its argument is `undefined`, or an object with known names only. */
export type OptionCheck = (options: unknown) => void;

/** The names that other libraries use for our options. */
const SYNONYMS: readonly (readonly [RegExp, string])[] = [
  [/token|auth|api_?key|bearer|jwt/i, "credential"],
  [/url|host|server|endpoint/i, "url"],
  [/timeout|deadline/i, "within"],
  [/timeout/i, "timeoutMs"],
  [/timeout|abort/i, "signal"],
  [/fingerprint|key/i, "registryKey"],
  [/key/i, "key"],
];

/** Makes the check for one function's options. Its errors never show a value, which may be a secret. */
export function optionCheck<Options>(names: OptionNames<Options>, toError = invalidOptions): OptionCheck {
  const known = Object.keys(names);
  return (options) => {
    if (options === undefined) return;
    if (tagOf(options) !== "Object") throw toError(`the options must be an object with some of: ${known.join(", ")}`);
    for (const [name, value] of Object.entries(options as object)) {
      if (value === undefined) continue;
      if (!known.includes(name)) throw toError(`there is no option \`${name}\`; ${suggest(name, known)}`);
      if (name === "signal" && value !== null && typeof (value as Partial<AbortSignal>).aborted !== "boolean")
        throw toError("`signal` is not an AbortSignal");
    }
  };
}

function suggest(name: string, known: readonly string[]): string {
  const plain = name.toLowerCase().replaceAll("_", "");
  const meant =
    known.find((option) => option.toLowerCase() === plain) ??
    SYNONYMS.find(([pattern, option]) => pattern.test(name) && known.includes(option))?.[1];
  return meant === undefined ? `the options are: ${known.join(", ")}` : `did you mean \`${meant}\`?`;
}
