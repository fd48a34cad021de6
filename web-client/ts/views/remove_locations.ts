/**
 * Removes the location from the pictures that a view attaches to a post. Cameras record it without the user noticing,
 * and a certified post cannot be withdrawn.
 */
import { FILE_BYTES_MAX } from "../rules/content/field_validators.js";
import { readBlobBytes } from "../rules/content/file_metadata.js";
import { mediaFormat } from "../rules/content/location/media_format.js";
import { removeLocation } from "../rules/content/location/remove_location.js";
import { ConclaveError } from "../rules/errors.js";
import { isBlob } from "../rules/util/type_guards.js";
import type { LocationChoice } from "./types.js";

/** The number of leading bytes from which `mediaFormat` recognises a file. */
const HEADER_BYTES = 512;
/** Matches the types of a voice note from `MediaRecorder`, whose first bytes are the same as a video's. */
const VOICE_NOTE_TYPE = /^audio\/(?:webm|mp4|x-m4a)\b/;

/** Returns the format of a picture or video, or `undefined` for any other file. Reads only the start of the file. */
export async function readMediaFormat(file: Blob): Promise<ReturnType<typeof mediaFormat>> {
  const format = mediaFormat(await readBlobBytes(file.slice(0, HEADER_BYTES)));
  return format === "other" && VOICE_NOTE_TYPE.test(file.type) ? undefined : format;
}

/** Returns the file without its location, or `undefined` if it may have one that cannot be removed. */
async function withoutLocation(file: Blob): Promise<Blob | undefined> {
  // Storing the file rejects both.
  if (!isBlob(file) || file.size > FILE_BYTES_MAX) return file;
  const format = await readMediaFormat(file);
  if (format === undefined) return file;
  if (format === "other") return undefined;
  const removal = await removeLocation(await readBlobBytes(file));
  if (removal.outcome !== "removed") return removal.outcome === "absent" ? file : undefined;
  return new File([removal.bytes], (file as Partial<File>).name ?? "", { type: file.type });
}

/**
 * Returns the files to upload in place of `files`, as the sender has chosen.
 *
 * @throws {@link ConclaveError} `location-not-removed`.
 */
export async function removeLocations(files: readonly Blob[], choice: LocationChoice): Promise<readonly Blob[]> {
  if (choice === "keep") return files;
  const cleaned: (Blob | undefined)[] = [];
  // One at a time, because each picture is read into memory.
  for (const file of files) cleaned.push(await withoutLocation(file));
  const uncleaned = files.filter((file, index) => isBlob(file) && cleaned[index] === undefined);
  if (uncleaned.length === 0 || choice === "remove-if-possible")
    return files.map((file, index) => cleaned[index] ?? file);
  throw new ConclaveError(
    "location-not-removed",
    `${uncleaned.length} of the files may contain a location that cannot be removed: ask the user, then pass \`location: "remove-if-possible"\``,
    { cause: uncleaned },
  );
}
