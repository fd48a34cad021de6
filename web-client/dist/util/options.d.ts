/** Refuses an options object with a name that its function does not know. Ignoring it would hide a mistake, such as a lost token. */
import type { ConclaveError } from "../errors.js";
/** The keys of every alternative of a union. */
type KeysOf<T> = T extends unknown ? keyof T : never;
/** Lists each option of a type. The compiler refuses a list that lacks one, or has one too many. */
export type Names<Options> = Readonly<Record<KeysOf<Options>, true>>;
/** Throws unless its argument is `undefined`, or an object with known names only. */
export type OptionCheck = (options: unknown) => void;
/** Makes the check for one function's options. Its errors never show a value, which may be a secret. */
export declare function optionCheck<Options>(
  names: Names<Options>,
  refuse: (message: string) => ConclaveError,
): OptionCheck;
export {};
