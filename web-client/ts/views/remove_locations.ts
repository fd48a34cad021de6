/**
 * Removes the location from the pictures that a view attaches to a post. Cameras record it without the user noticing,
 * and a certified post cannot be withdrawn. The code that edits a picture is downloaded when the first one is sent.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { FILE_BYTES_MAX } from "../rules/content/field_validators.js";
import { readBlobBytes } from "../rules/content/file_metadata.js";
import { mediaFormat } from "../rules/content/location/media_format.js";
import type { removeLocation } from "../rules/content/location/remove_location.js";
import { ConclaveError } from "../rules/errors.js";
import { isBlob } from "../rules/util/type_guards.js";
import { retryWhenOnline, waitWhileOffline } from "./retry_when_online.js";
import type { LocationChoice } from "./types.js";

/** The number of leading bytes from which `mediaFormat` recognises a file. */
const HEADER_BYTES = 512;
/** Matches the types of a voice note from `MediaRecorder`, whose first bytes are the same as a video's. */
const VOICE_NOTE_TYPE = /^audio\/(?:webm|mp4|x-m4a)\b/;

let remover: typeof removeLocation | undefined;

/** Returns the format of a picture or video, or `undefined` for any other file. Reads only the start of the file. */
export async function readMediaFormat(file: Blob): Promise<ReturnType<typeof mediaFormat>> {
  const format = mediaFormat(await readBlobBytes(file.slice(0, HEADER_BYTES)));
  return format === "other" && VOICE_NOTE_TYPE.test(file.type) ? undefined : format;
}

async function loadRemover(endpoint: Endpoint, signal: AbortSignal): Promise<typeof removeLocation> {
  if (remover !== undefined) return remover;
  // Do not even try while offline, because some browsers remember a failed import until the page is reloaded.
  await waitWhileOffline(endpoint, signal);
  try {
    return (remover = (await import("../rules/content/location/remove_location.js")).removeLocation);
  } catch (cause) {
    const message = "the script that removes a picture's location cannot be loaded: retry, or reload the page";
    throw new ConclaveError("module-unavailable", message, { cause, retryable: true });
  }
}

/** Returns the file without its location, or `undefined` if it may have one that cannot be removed. */
async function withoutLocation(endpoint: Endpoint, file: Blob, signal: AbortSignal): Promise<Blob | undefined> {
  // `Endpoint.attach` rejects both.
  if (!isBlob(file) || file.size > FILE_BYTES_MAX) return file;
  const format = await readMediaFormat(file);
  if (format === undefined) return file;
  if (format === "other") return undefined;
  const remove = await retryWhenOnline(endpoint, signal, () => loadRemover(endpoint, signal));
  const removal = await remove(await readBlobBytes(file));
  if (removal.outcome !== "removed") return removal.outcome === "absent" ? file : undefined;
  return new File([removal.bytes], (file as Partial<File>).name ?? "", { type: file.type });
}

/**
 * Returns the files to upload in place of `files`, as the sender has chosen.
 *
 * @throws {@link ConclaveError} `location-not-removed` or `module-unavailable`.
 */
export async function removeLocations(
  endpoint: Endpoint,
  files: readonly Blob[],
  choice: LocationChoice,
  signal: AbortSignal,
): Promise<readonly Blob[]> {
  if (choice === "keep") return files;
  const cleaned: (Blob | undefined)[] = [];
  // One at a time, because each picture is read into memory.
  for (const file of files) cleaned.push(await withoutLocation(endpoint, file, signal));
  const uncleaned = files.filter((file, index) => isBlob(file) && cleaned[index] === undefined);
  if (uncleaned.length === 0 || choice === "remove-if-possible")
    return files.map((file, index) => cleaned[index] ?? file);
  throw new ConclaveError(
    "location-not-removed",
    `${uncleaned.length} of the files may contain a location that cannot be removed: ask the user, then pass \`location: "remove-if-possible"\``,
    { cause: uncleaned },
  );
}
