/** A file that is opened in a tab gets a random name, without its extension. So the chat saves it under its own. */
import { UNKNOWN_TYPE } from "../../../rules/content/file_label.js";
import { safeFileName } from "../../../rules/content/file_name.js";

/** Some browsers read a download's address only after the person has chosen a folder. */
const DOWNLOAD_MS_MAX = 60_000;

/** Lets the browser save a file. The name may come from anybody. */
export function saveFile(file: Blob, name: string): void {
  // A browser adds the ending of a type that it knows, and the author chooses the type.
  const href = URL.createObjectURL(new Blob([file], { type: UNKNOWN_TYPE }));
  Object.assign(document.createElement("a"), { href, download: safeFileName(name) }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS_MAX);
}
