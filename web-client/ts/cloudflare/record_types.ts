/** The public types of `AgentObject.onRecord`. */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { Report } from "../evidence/report.js";
import type { FilePart } from "../rules/content/read.js";
import type { Address, AgentAddress, Post, UserAddress } from "../rules/types.js";

/** The evidence of a conversation, created soon after its posts were certified. */
export interface ConversationRecord {
  /**
   * The name to store `file` under, replacing any file with that name. It starts with `conversationId` and a slash, and
   * is safe in a URL's path. It depends only on the conversation and the file's first post, and sorts by that post's
   * position. A later record can have more warnings, but never on a post that a checkpoint had covered.
   */
  readonly name: string;
  /** The conversation's address, as this agent sees it. */
  readonly address: Address;
  /** The conversation's id, which is the same for every member. */
  readonly conversationId: string;
  /**
   * The unencrypted, timestamped export. Once it has reached 1,000 posts or about 4 MiB (600 short posts between two
   * members), the conversation continues in excerpts of that size. Each repeats the last 20 posts of the one before.
   */
  readonly file: Blob;
  /** The result of `checkExport` for `file`, with the key of the agent's Registry. */
  readonly report: Report;
  /** Whether the file has any warning. */
  readonly hasWarnings: boolean;
  /** Every post in the file, oldest first. */
  readonly posts: readonly RecordedPost[];
  /**
   * The attachments that no completed call has included, up to 8 MiB or one larger file at a time. Each matches its
   * signed hash.
   */
  readonly files: readonly RecordedFile[];
  /** The attachments of `posts` that no record has included yet, and any of earlier posts that have just failed. */
  readonly missingFiles: readonly MissingFile[];
}

/** A certified post in a record. */
export interface RecordedPost extends Post {
  /** The post's zero-based index in the conversation. */
  readonly position: number;
  /**
   * The user whose device wrote the post, or `author` if the file names no such user. That can also be a device whose
   * user the Registry keeps failing to name, so never conclude from a difference that another user wrote the post.
   */
  readonly from: UserAddress | AgentAddress;
  /**
   * Whether no completed call has included the post. It can be `true` more than once, after a failure or a reset. A
   * reply that was certified ahead of a post that its author had seen is also new again when it becomes reliable.
   */
  readonly isNew: boolean;
  /**
   * Whether a program can act on the post, because it has no warning. It stays `true` when the author's device is
   * retired later, so check the device yourself if that matters.
   */
  readonly isReliable: boolean;
}

/** An attachment, as its author described it. */
export interface RecordedFileDescription extends Pick<FilePart, "name" | "type" | "size" | "sha256"> {
  /** The hash of the post that the file is attached to. */
  readonly post: string;
}

/** An attachment that the agent has downloaded. Store it under its `sha256`. */
export interface RecordedFile extends RecordedFileDescription {
  /** The contents, with a media type that cannot run scripts. */
  readonly blob: Blob;
}

/** An attachment that the agent has not handed over. */
export interface MissingFile extends RecordedFileDescription {
  /**
   * Why the file is missing. Every reason except `pending` is final.
   *
   * - `pending`: it has not been downloaded yet. A later record includes it, or gives another reason.
   * - `over-budget`: its author's files in this conversation would exceed 64 MiB. Each counts as at least 256 KiB.
   * - `invalid`: the upload does not match the signed hashes.
   * - `unavailable`: every download failed for about a week, for example because the file had expired.
   */
  readonly reason: "pending" | "over-budget" | "invalid" | "unavailable";
}

/** The context passed to `onRecord` along with the record. */
export interface RecordContext {
  /** The open endpoint. Do not retain it, close it, or read its `messages()`. */
  readonly endpoint: Endpoint;
  /** Aborts when the `onRecord` call finishes or times out, or when the agent closes. */
  readonly signal: AbortSignal;
}
