/** Makes one attempt to hand a conversation's next record to the app. Start at `handOverRecord`. */
import { unavailableError } from "../rules/errors.js";
import { isDevice } from "../rules/users/principal.js";
import type { HeldExport } from "./held_exports.js";
import { citedFiles, downloadBatch, listMissingFiles } from "./record_downloads.js";
import { describeVolume, exportVolume, type RecordSource, type RecordWithoutFiles } from "./record_export.js";
import type { ConversationRecord, RecordContext } from "./record_types.js";
import { admitFiles } from "./rules/record_files.js";
import { NOTHING_RECORDED, type RecordProgress } from "./rules/records.js";
import { withTimeout } from "./with_timeout.js";

const CALL_MS_MAX = 60_000;
/** How long downloads can delay a record with new posts, and how long they can take otherwise. */
const DOWNLOAD_MS_MAX = { withPosts: 3_000, alone: 20_000 };
/** The number of attempts that wait for the Registry to name the users of a record's devices. */
const NAMING_ATTEMPTS = 3;

export type RecordHandler = (record: ConversationRecord, context: RecordContext) => void | Promise<void>;

/** The result of a successful attempt. */
export interface Handover {
  readonly progress: RecordProgress;
  /** The number of posts that the conversation had when the attempt started. */
  readonly total: number;
}

/**
 * Calls `handle` if the conversation has a new post, or a pending file has been downloaded or given up. `attempts`
 * includes this one, and `held` takes the place of a new export.
 */
export async function handOverRecord(
  source: RecordSource,
  before: RecordProgress,
  attempts: number,
  held: HeldExport | undefined,
  handle: RecordHandler,
): Promise<Handover> {
  const { endpoint, address, signal } = source;
  const { total } = await endpoint.history(address, { last: 1, signal });
  // The app has forgotten the conversation, which can never be resumed.
  if (total === 0) return { total, progress: NOTHING_RECORDED };

  // Without a new post, a download that fails again is not worth an export.
  const retried = total > before.posts ? undefined : await downloadBatch(source, before.files, DOWNLOAD_MS_MAX.alone);
  if (retried?.files.length === 0 && retried.failed.every(({ reason }) => reason === "pending"))
    return { total, progress: { ...before, files: retried.tracked } };

  const volume = held ?? (await exportVolume(source, before, total));
  const { described, waiting } = await describeVolume(source, volume, before);
  if (held === undefined) requireCheckpoints(described, total);
  if (held === undefined && attempts <= NAMING_ATTEMPTS) requireUserNames(described);
  // The export can have new posts even after a retry, because they can be certified while it downloads.
  const tracked = admitFiles(retried?.tracked ?? before.files, citedFiles(described));
  const downloads = retried ? { ...retried, tracked } : await downloadBatch(source, tracked, DOWNLOAD_MS_MAX.withPosts);
  const record = {
    ...described,
    name: held?.name ?? described.name,
    files: downloads.files,
    missingFiles: listMissingFiles(described, downloads),
  };
  await withTimeout("`onRecord`", CALL_MS_MAX, signal, (calling) => handle(record, { endpoint, signal: calling }));
  const { from, file } = volume;
  const posts = from + described.posts.length;
  return { total, progress: { posts, volumeStart: from, volumeBytes: file.size, files: downloads.tracked, waiting } };
}

/** Throws unless the posts that were certified during the attempt, after the first `total`, have checkpoints too. */
function requireCheckpoints({ posts, report: { result } }: RecordWithoutFiles, total: number): void {
  const isDated = (index: number) => result?.signaturesValid && result.coverage[index]?.signedBefore !== undefined;
  if (posts.some(({ position }, index) => position >= total && !isDated(index)))
    throw unavailableError("the Registry did not provide a checkpoint for the latest post");
}

/** Throws if the lookup of a device's user has failed, because the app could not tell whose posts it is acting on. */
function requireUserNames({ posts, report: { result } }: RecordWithoutFiles): void {
  if (!result?.signaturesValid) return;
  const isNeeded = (device: string) =>
    result.states.some(({ agent, state }) => agent === device && state === "active") ||
    posts.some(({ author, isNew, isReliable }) => author === device && isNew && isReliable);
  const unnamed = result.members.find((member) => isDevice(member) && !member.user && isNeeded(member.agent));
  if (unnamed !== undefined) throw unavailableError(`the Registry did not identify the user of ${unnamed.agent}`);
}
