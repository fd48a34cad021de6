/** Makes one attempt to hand a conversation's next record to the app. Start at `handOverRecord`. */
import { ConclaveError } from "../rules/errors.js";
import { isDevice } from "../rules/users/principal.js";
import { abortable } from "../rules/util/abort.js";
import { withDeadline } from "../time/timer.js";
import { citedFiles, downloadBatch, listMissingFiles } from "./record_downloads.js";
import { describeVolume, exportVolume, type RecordSource, type RecordWithoutFiles } from "./record_export.js";
import type { NamedVolume, RecordQueue, RecordRow } from "./record_queue.js";
import type { ConversationRecord, RecordContext } from "./record_types.js";
import { admitFiles } from "./rules/record_files.js";
import { NOTHING_RECORDED, type RecordProgress } from "./rules/records.js";

const CALL_MS_MAX = 60_000;
/** How long downloads can delay a record with new posts, and how long they can take otherwise. */
const DOWNLOAD_MS_MAX = { withPosts: 3_000, alone: 20_000 };
/** The number of attempts that wait for the Registry to name every active device's user. */
const NAMING_ATTEMPTS = 3;

export type RecordHandler = (record: ConversationRecord, context: RecordContext) => void | Promise<void>;

/** The result of a successful attempt. */
export interface Handover {
  readonly progress: RecordProgress;
  /** The number of posts that the conversation had when the attempt started. */
  readonly total: number;
}

/**
 * Calls `handle` if the conversation has a new post, or a pending file has been downloaded or given up. The export of a
 * failed call is kept for the next attempt, because a device may be retired while the app's storage is down.
 */
export async function handOverRecord(
  source: RecordSource,
  queue: RecordQueue,
  row: RecordRow,
  handle: RecordHandler,
): Promise<Handover> {
  const { endpoint, address, signal } = source;
  const { total } = await endpoint.history(address, { last: 1, signal });
  // The app has forgotten the conversation, which can never be resumed.
  if (total === 0) return { total, progress: NOTHING_RECORDED };
  const before = row.progress;

  // Without a new post, a download that fails again is not worth an export.
  const retried = total > before.posts ? undefined : await downloadBatch(source, before.files, DOWNLOAD_MS_MAX.alone);
  if (retried?.files.length === 0 && retried.failed.every(({ reason }) => reason === "pending"))
    return { total, progress: { ...before, files: retried.tracked } };

  const held = queue.held(address);
  const { volume, described } = await selectVolume(source, row, held, total);
  // The export can have new posts even after a retry, because they can be certified while it downloads.
  const tracked = admitFiles(retried?.tracked ?? before.files, citedFiles(described));
  const downloads = retried ? { ...retried, tracked } : await downloadBatch(source, tracked, DOWNLOAD_MS_MAX.withPosts);
  const record = { ...described, files: downloads.files, missingFiles: listMissingFiles(described, downloads) };
  const progress = {
    posts: volume.end,
    volumeStart: volume.from,
    volumeBytes: volume.file.size,
    files: downloads.tracked,
  };
  const timeoutError = () => new Error(`\`onRecord\` took longer than ${CALL_MS_MAX / 1000} s`);
  try {
    await withDeadline({ ms: CALL_MS_MAX, late: timeoutError }, signal, async (calling) =>
      abortable(Promise.resolve(handle(record, { endpoint, signal: calling })), calling),
    );
  } catch (error) {
    if (volume !== held) await queue.hold(address, volume);
    throw error;
  }
  return { total, progress };
}

/** Returns a new export, unless `held` has every post or proves something that the new one does not. */
async function selectVolume(
  source: RecordSource,
  { progress, attempts }: RecordRow,
  held: NamedVolume | undefined,
  total: number,
): Promise<{ volume: NamedVolume; described: RecordWithoutFiles }> {
  const exportAnew = async () => {
    const exported = await exportVolume(source, progress, total);
    const described = await describeVolume(source, exported, progress.posts);
    if (held !== undefined || attempts < NAMING_ATTEMPTS) requireUserNames(described);
    return { volume: { ...exported, name: described.name, end: exported.from + described.posts.length }, described };
  };
  if (held === undefined) return exportAnew();
  if (held.end < total) {
    // Expected: the Registry is unavailable. The error recurs, and is reported, once `held` has been handed over.
    const later = await exportAnew().catch(() => undefined);
    if (later?.volume.name === held.name && later.volume.end > held.end) return later;
  }
  return { volume: held, described: await describeVolume(source, held, progress.posts) };
}

/** Throws if a lookup of an active device's user has failed, because the app could not tell whose posts are new. */
function requireUserNames({ report: { result } }: RecordWithoutFiles): void {
  if (!result?.signaturesValid) return;
  const isActive = (device: string) => result.states.some(({ agent, state }) => agent === device && state === "active");
  const unnamed = result.members.find((member) => isDevice(member) && !member.user && isActive(member.agent));
  if (unnamed === undefined) return;
  throw new ConclaveError("unavailable", `the Registry did not identify the user of ${unnamed.agent}`, {
    retryable: true,
  });
}
