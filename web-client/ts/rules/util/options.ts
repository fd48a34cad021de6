/**
 * Validates the options objects passed to public functions. Unknown names are rejected, because ignoring them would
 * hide mistakes such as a token passed under the wrong name.
 */
import { invalidOptionsError } from "../errors.js";
import { typeTag } from "./type_guards.js";

/**
 * A record of every option name in a type, or in all members of a union. A missing or extra name is a compile error.
 */
export type OptionNames<Options> = Readonly<Record<Options extends unknown ? keyof Options : never, true>>;

/** A validator that throws unless its argument is `undefined` or an object containing only known option names. */
export type OptionCheck = (options: unknown) => void;

/** Maps the names that other libraries use to our equivalent options, for "did you mean" suggestions. */
const SYNONYMS: readonly (readonly [RegExp, string])[] = [
  [/token|auth|api_?key|bearer|jwt/i, "credential"],
  [/url|host|server|endpoint/i, "url"],
  [/timeout|deadline|within/i, "timeoutMs"],
  [/timeout|abort/i, "signal"],
  [/fingerprint|key/i, "registryKey"],
  [/key/i, "key"],
];

/**
 * Creates the validator for one function's options. Its errors never include an option's value, which could be a
 * secret.
 */
export function createOptionCheck<Options>(names: OptionNames<Options>, toError = invalidOptionsError): OptionCheck {
  const known = Object.keys(names);
  return (options) => {
    if (options === undefined) return;
    if (typeTag(options) !== "Object")
      throw toError(`the options must be an object; valid keys are: ${known.join(", ")}`);
    for (const [name, value] of Object.entries(options as object)) {
      if (value === undefined) continue;
      if (!known.includes(name)) throw toError(`unknown option \`${name}\`; ${suggestOption(name, known)}`);
      if (name === "signal" && value !== null && typeof (value as Partial<AbortSignal>).aborted !== "boolean")
        throw toError("`signal` is not an AbortSignal");
    }
  };
}

function suggestOption(name: string, known: readonly string[]): string {
  const plain = name.toLowerCase().replaceAll("_", "");
  const meant =
    known.find((option) => option.toLowerCase() === plain) ??
    SYNONYMS.find(([pattern, option]) => pattern.test(name) && known.includes(option))?.[1];
  return meant === undefined ? `the options are: ${known.join(", ")}` : `did you mean \`${meant}\`?`;
}
