/**
 * Decides when a conversation's next record is due, which posts it covers and what it is called. An export costs time
 * and memory in proportion to its length, so long conversations are split into *volumes*, and wait longer between
 * records.
 */
import { backoffMs, DAY_MS } from "../../rules/util/time.js";
import type { TrackedFile } from "./record_files.js";

/** The size at which a volume is full. Checking an export takes several times its size in memory. */
export const VOLUME_MAX = { posts: 1_000, bytes: 4 << 20 };

/** The number of posts that a volume repeats from the one before, so that a reply keeps the post that it answers. */
export const OVERLAP_POSTS = 20;

/** The wait after a post, which lets one record cover a short burst. */
const SETTLE_MS = 1_000;
const GAP_MS = { shortest: 5_000, perPost: 50 };
const RETRY_MS = { first: 10_000, longest: DAY_MS };

/** What the app has received of one conversation. */
export interface RecordProgress {
  /** The number of posts. */
  readonly posts: number;
  /** The position of the current volume's first post. */
  readonly volumeStart: number;
  /** The size of the current volume's latest file. */
  readonly volumeBytes: number;
  readonly files: readonly TrackedFile[];
  /** The positions of the posts that may become new again. See `new_posts.ts`. */
  readonly waiting?: readonly number[];
}

export const NOTHING_RECORDED: RecordProgress = {
  posts: 0,
  volumeStart: 0,
  volumeBytes: 0,
  files: [],
};

/** Returns the minimum time from one attempt to the next that a post can cause. */
export const recordGapMs = ({ posts, volumeStart }: RecordProgress): number =>
  GAP_MS.shortest + GAP_MS.perPost * (posts - volumeStart);

/** Returns when a record is due after a post. A post never postpones one, so a flood cannot starve it. */
export const dueAfterPost = (row: { readonly dueAt: number; readonly notBefore: number }, now: number): number =>
  Math.min(row.dueAt, Math.max(now + SETTLE_MS, row.notBefore));

/** Returns the delay before a failed record is retried. */
export const retryDelayMs = (attempts: number): number => backoffMs(RETRY_MS, attempts);

/** The posts of the next record, from position `from` up to but excluding `end`, and their estimated size. */
export interface Volume {
  readonly from: number;
  readonly end: number;
  readonly bytes: number;
}

export const isVolumeFull = ({ from, end, bytes }: Volume): boolean =>
  end - from >= VOLUME_MAX.posts || bytes >= VOLUME_MAX.bytes;

/** Returns the volume to which new posts are added: the current one, unless it is full and there are new posts. */
export function openVolume({ posts, volumeStart, volumeBytes }: RecordProgress, total: number): Volume {
  const current = { from: volumeStart, end: posts, bytes: volumeBytes };
  if (total === posts || !isVolumeFull(current)) return current;
  return { from: Math.max(posts - OVERLAP_POSTS, volumeStart + 1), end: posts, bytes: 0 };
}

/**
 * Returns a record's name, given the position and the record hash of its first post. The hash tells apart two histories
 * that have the same id. It is not hexadecimal, as in the names that 0.9.0 gave, so a record that lacks the checkpoints
 * for an old post never replaces a clean one from that release.
 */
export const recordName = (conversationId: string, from: number, firstHash: string): string =>
  `${conversationId}/${String(from).padStart(8, "0")}-${firstHash}.jsonl`;
