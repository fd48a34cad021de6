/** Downloads the attachments for one record. `rules/record_files.ts` decides which. */
import { readFiles } from "../rules/content/read.js";
import { hasCode } from "../rules/errors.js";
import { errorFields } from "../rules/log/line.js";
import type { Post } from "../rules/types.js";
import { withDeadline } from "../time/timer.js";
import { readPost, type RecordSource, type RecordWithoutFiles } from "./record_export.js";
import type { MissingFile, RecordedFile, RecordedFileDescription } from "./record_types.js";
import {
  afterDownload,
  type CitedFile,
  type DownloadOutcome,
  nextBatch,
  type TrackedFile,
} from "./rules/record_files.js";
import { internalsOf } from "../endpoint/internals.js";

/** The result of {@link downloadBatch}. */
export interface Downloads {
  readonly tracked: readonly TrackedFile[];
  readonly files: readonly RecordedFile[];
  /** The files that were tried in vain, with their posts' positions. */
  readonly failed: readonly (MissingFile & { readonly position: number })[];
}

const describeFiles = ({ hash, content }: Post): RecordedFileDescription[] =>
  readFiles(content).map(({ name, type, size, sha256 }) => ({ post: hash, name, type, size, sha256 }));

/** Returns the attachments of a record's posts. */
export function citedFiles({ posts, report }: RecordWithoutFiles): CitedFile[] {
  const parties = report.result?.members.map(({ agent, user }) => user ?? agent) ?? [];
  return posts.flatMap(({ position, from, content }) =>
    readFiles(content).map(({ size }, index) => ({ position, index, size, payer: parties.indexOf(from) })),
  );
}

/** Downloads the next batch of files for up to `ms`. A file that fails or is not reached stays pending. */
export async function downloadBatch(
  source: RecordSource,
  given: readonly TrackedFile[],
  ms: number,
): Promise<Downloads> {
  const { endpoint, address } = source;
  const tracked = [...given];
  const files: RecordedFile[] = [];
  const failed: Downloads["failed"][number][] = [];
  await withDeadline({ ms }, source.signal, async (signal) => {
    for (const file of nextBatch(given, Date.now())) {
      if (signal.aborted) return;
      const post = await readPost(source, file.position);
      const part = post && readFiles(post.content)[file.index];
      const description = post && describeFiles(post)[file.index];
      if (part === undefined || description === undefined) throw new Error(`${address} has lost a post`);
      let outcome: DownloadOutcome = "kept";
      try {
        files.push({ ...description, blob: await endpoint.download(part, { signal }) });
      } catch (error) {
        internalsOf(endpoint).log.warn("attachment not downloaded", { conversation: address, ...errorFields(error) });
        outcome = hasCode(error, "invalid-file") ? "invalid" : "unavailable";
      }
      const next = afterDownload(file, outcome, Date.now());
      tracked[given.indexOf(file)] = next;
      if (next.state !== "kept") failed.push({ ...description, reason: next.state, position: file.position });
    }
  });
  source.signal.throwIfAborted();
  return { tracked, files, failed };
}

/** Returns the missing files of a record's posts, after those of earlier volumes that have just failed. */
export function listMissingFiles({ posts }: RecordWithoutFiles, { tracked, failed }: Downloads): MissingFile[] {
  const states = new Map(tracked.map(({ position, index, state }) => [`${position}.${index}`, state]));
  const earlier = failed.flatMap(({ position, ...file }) => (position < (posts[0]?.position ?? 0) ? [file] : []));
  const own = posts.flatMap((post) =>
    describeFiles(post).flatMap((file, index): MissingFile[] => {
      const reason = states.get(`${post.position}.${index}`) ?? "over-budget";
      return reason === "kept" ? [] : [{ ...file, reason }];
    }),
  );
  return [...earlier, ...own];
}
