/** Makes a received file name safe to save under (ATCH-042). The name in a post is whatever its author wrote. */
/**
 * Returns a name without folders, hidden characters, and dots or spaces at its ends, of at most 255 bytes. Its extension is still the
 * author's choice, and so is a clash with your own files: save into a folder that is only for received files.
 *
 * @example
 * ```ts
 * safeFileName("../../.bashrc"); // "bashrc"
 * ```
 */
export declare function safeFileName(name: string): string;
