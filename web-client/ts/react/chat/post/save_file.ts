/** Saves a file under its own name. Opening it in a tab instead would give it a random name with no extension. */
import { UNKNOWN_TYPE } from "../../../rules/content/file_metadata.js";
import { safeFileName } from "../../../rules/content/file_name.js";

/** How long a download's object URL stays valid. Some browsers read the URL only after the user has chosen a folder. */
const DOWNLOAD_MS_MAX = 60_000;

/** Saves a file through the browser's download mechanism. `name` may be untrusted, and is sanitised. */
export function saveFile(file: Blob, name: string): void {
  // Discard the media type: the author chooses it, and browsers append the extension of a type that they recognise.
  const href = URL.createObjectURL(new Blob([file], { type: UNKNOWN_TYPE }));
  Object.assign(document.createElement("a"), { href, download: safeFileName(name) }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS_MAX);
}
