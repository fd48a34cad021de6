/**
 * Guards stored keys against lone surrogates, which a JavaScript string can contain, for example after `slice` has cut
 * an emoji in half. UTF-8 cannot encode them, so SQLite, file systems and the wasm module all substitute a replacement
 * character. The key would then be read back under a different name, or collide with another key. Pass every
 * caller-supplied string through `checkWellFormed` before using it as a stored key.
 */
import { invalidOptionsError } from "../errors.js";

const LONE_SURROGATE = /\p{Surrogate}/u;

/**
 * Returns whether a string is free of lone surrogates. The oldest supported browsers lack
 * `String.prototype.isWellFormed`.
 */
export const isWellFormed = (text: string): boolean => !LONE_SURROGATE.test(text);

/**
 * Throws if `text` contains a lone surrogate. The error refers to the string as `what`, and never quotes its content.
 *
 * @throws `invalid-options`
 */
export function checkWellFormed(text: string, what: string): void {
  const index = text.search(LONE_SURROGATE);
  if (index >= 0)
    throw invalidOptionsError(`${what} is not well-formed Unicode: it has a lone surrogate at index ${index}`);
}
