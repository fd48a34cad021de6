/**
 * Decides whether Enter sends the draft. A certified post is final, and on-screen keyboards have no Shift+Enter, so on
 * those Enter inserts a line break and only the button sends. Does no I/O.
 */

/** The `keyCode` of a key that an input method has handled (UI Events, "Legacy key models"). */
const INPUT_METHOD_KEY_CODE = 229;

type KeyPress = Pick<KeyboardEvent, "key" | "keyCode" | "isComposing" | "shiftKey" | "ctrlKey" | "metaKey">;

/**
 * Returns whether a key press sends the draft. Ctrl+Enter and ⌘+Enter always do, for tablets with a hardware keyboard.
 */
export function isSendKey(key: KeyPress, { isTouch }: { readonly isTouch: boolean }): boolean {
  // Safari ends a composition before the `keydown` of the Enter that ended it, so `isComposing` alone misses that key.
  if (key.key !== "Enter" || key.isComposing || key.keyCode === INPUT_METHOD_KEY_CODE) return false;
  return key.ctrlKey || key.metaKey || !(isTouch || key.shiftKey);
}
