/** Makes one attempt to hand a conversation's next record to the app. Start at `handOverRecord`. */
import { ConclaveError } from "../rules/errors.js";
import { isDevice } from "../rules/users/principal.js";
import { abortable } from "../rules/util/abort.js";
import { withDeadline } from "../time/timer.js";
import { citedFiles, downloadBatch, listMissingFiles } from "./record_downloads.js";
import { describeVolume, exportVolume, readPost, type RecordSource, type RecordWithoutFiles } from "./record_export.js";
import type { RecordQueue, RecordRow } from "./record_queue.js";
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
  const isSameHistory = await continuesFrom(source, row.progress, total);
  if (!isSameHistory) queue.release(address);
  const before = isSameHistory ? row.progress : NOTHING_RECORDED;

  // Without a new post, a download that fails again is not worth an export.
  const retried = total > before.posts ? undefined : await downloadBatch(source, before.files, DOWNLOAD_MS_MAX.alone);
  if (retried?.files.length === 0 && retried.failed.every(({ reason }) => reason === "pending"))
    return { total, progress: { ...before, files: retried.tracked } };

  const held = queue.held(address);
  const volume = held ?? (await exportVolume(source, before, total));
  const described = await describeVolume(source, volume, before.posts);
  if (held === undefined && row.attempts < NAMING_ATTEMPTS) requireUserNames(described);
  const downloads =
    retried ??
    (await downloadBatch(source, admitFiles(before.files, citedFiles(described)), DOWNLOAD_MS_MAX.withPosts));
  const record = { ...described, files: downloads.files, missingFiles: listMissingFiles(described, downloads) };
  const progress = {
    posts: volume.from + described.posts.length,
    head: described.report.result?.head,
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
    if (held === undefined) await queue.hold(address, volume);
    throw error;
  }
  return { total, progress };
}

/** Returns whether the history still has the recorded posts. The app may have forgotten the conversation since. */
async function continuesFrom(source: RecordSource, { posts, head }: RecordProgress, total: number): Promise<boolean> {
  return posts === 0 || (posts <= total && (await readPost(source, posts - 1))?.recordHash === head);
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
