/**
 * A certified post is final, and a keyboard on a screen has no Shift+Enter. So there Enter makes a new line, and only the button sends.
 * Does no I/O.
 */

/** The `keyCode` of a key that an input method has handled (UI Events, "Legacy key models"). */
const INPUT_METHOD_KEY_CODE = 229;

type Key = Pick<KeyboardEvent, "key" | "keyCode" | "isComposing" | "shiftKey" | "ctrlKey" | "metaKey">;

/** Whether a key sends the draft. Ctrl+Enter and ⌘+Enter always do, for a tablet with a real keyboard. */
export function isSendKey(key: Key, { isTouch }: { readonly isTouch: boolean }): boolean {
  // Safari ends a composition before the `keydown` of the Enter that ended it, so `isComposing` alone misses that key.
  if (key.key !== "Enter" || key.isComposing || key.keyCode === INPUT_METHOD_KEY_CODE) return false;
  return key.ctrlKey || key.metaKey || !(isTouch || key.shiftKey);
}
