/** Shows text that a stranger wrote. */
import { element } from "../shared/dom.js";

/** Characters that hide or reorder text: with them, a signed "100" can read "001". Joiners stay, because scripts and emoji need them. */
const HIDDEN = /[^\P{Cc}\n\t]|[\p{Bidi_Control}\u200b\u2060-\u2064\ufeff\u{e0000}-\u{e007f}]/gu;

/** Shows `text` with each hidden character written as its code. */
export function untrusted(text: string): HTMLElement {
  const code = (character: string): string =>
    `⟨U+${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}⟩`;
  return element("bdi", {}, text.replaceAll("\r\n", "\n").replace(HIDDEN, code));
}
