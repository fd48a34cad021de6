/**
 * The state of a conversation's draft. A chat must neither lose text nor send it twice, so text is always in exactly
 * one place: the message field, an *unsent* post or a stored post. Only the user moves an unsent post back into the
 * field, so a late failure never changes what is being typed. The field's text is also saved, and `restore` brings it
 * back after a reload or from another tab. Does no I/O.
 */
import { CONTENT_BYTES_MAX } from "../../../rules/content/encode.js";
import type { Content } from "../../../rules/types.js";
import { type PostRef, lastCertifiedBeforeGap } from "../../../views/rules/post_context.js";
import type { Row } from "../../../conversations/rules/types.js";
import type { SavedDraft, SavedPost } from "./saved_draft.js";

/**
 * The bytes reserved in a post for JSON framing and for its context (the part that records which posts the author had
 * seen), assuming that the context lists 64 hashes.
 */
const CONTEXT_BYTES = 3_500;

/** The space that a file part takes in a post, excluding its name and media type. */
const FILE_PART_BYTES = 320;

/**
 * How many replies sent from app cards a draft remembers after they are stored. If the user leaves the chat, a send can
 * finish before its reply appears in the timeline, so the draft tracks the last few itself.
 */
const REPLIED_MAX = 16;

/** A reply sent by a button on an app card. */
export interface CardReply {
  readonly to: Row;
  readonly body: string | Content;
}

/** A post that has been submitted from the message field or an app card, but is not in the timeline yet. */
export interface UnsentPost {
  readonly id: number;
  readonly text: string;
  readonly files: readonly File[];
  /** What the author has chosen to do with any location in the files. By default, it is removed. */
  readonly location?: "remove-if-possible" | "keep" | undefined;
  /** The reply from an app card. If present, its body is sent, and `text` only describes it. */
  readonly reply?: CardReply;
  /** The rows that the author had seen when they started writing. */
  readonly shown: readonly Row[];
  /** For a restored draft, the last post that counts as seen by the author. Later rows in `shown` are ignored. */
  readonly reachedUpTo?: PostRef | undefined;
  readonly state:
    | { readonly kind: "sending" /** The upload's progress, from 0 to 1. */; readonly uploaded?: number }
    | { readonly kind: "failed"; readonly error: unknown }
    /** The page closed before the post was stored, so the user must attach any files again. */
    | { readonly kind: "interrupted"; readonly fileNames: readonly string[] };
}

/**
 * The contents of the message field. `shown` is `undefined` until the user starts writing in a conversation that has
 * loaded.
 */
type MessageFieldContents = Pick<UnsentPost, "text" | "files" | "location" | "reachedUpTo"> & {
  readonly shown: readonly Row[] | undefined;
};

const EMPTY: MessageFieldContents = { text: "", files: [], shown: undefined };

const isBlank = ({ text, files }: MessageFieldContents): boolean => text.trim() === "" && files.length === 0;

/** Returns the last certified post that had reached the author when they started writing. */
const lastReceivedPostRef = ({ shown = [], reachedUpTo }: MessageFieldContents): PostRef =>
  reachedUpTo ?? lastCertifiedBeforeGap(shown);

/** Returns the part of an unsent post to persist while its files are uploaded, or after it has failed. */
export const toSavedPost = (post: UnsentPost): SavedPost => ({
  text: post.text,
  reachedUpTo: lastReceivedPostRef(post),
  fileNames: post.files.map(({ name }) => name),
});

/** Returns whether the user had received fewer posts when starting the text in `field` than when starting `post`. */
function wasStartedEarlier(field: MessageFieldContents, post: UnsentPost): boolean {
  if (isBlank(field) || (field.shown ?? field.reachedUpTo) === undefined) return false;
  const distance = lastReceivedPostRef(post).position - lastReceivedPostRef(field).position;
  return distance === 0 ? (field.shown?.length ?? 0) < post.shown.length : distance > 0;
}

/**
 * Everything that the user has written in one conversation and that is not yet stored as a post. It is immutable: each
 * change returns a new draft.
 */
export class Draft {
  readonly unsent: readonly UnsentPost[];
  readonly #field: MessageFieldContents;
  readonly #nextId: number;
  /**
   * The hashes of the posts that the user most recently replied to from an app card, recorded once each reply is
   * stored.
   */
  readonly #replied: readonly string[];

  constructor(field = EMPTY, unsent: readonly UnsentPost[] = [], nextId = 0, replied: readonly string[] = []) {
    this.#field = field;
    this.unsent = unsent;
    this.#nextId = nextId;
    this.#replied = replied;
  }

  get text(): string {
    return this.#field.text;
  }

  get files(): readonly File[] {
    return this.#field.files;
  }

  /** Whether the user has chosen to send the attached files with their location. */
  get keepsLocation(): boolean {
    return this.#field.location === "keep";
  }

  /** Whether the message field is blank and there are no unsent posts. */
  get isEmpty(): boolean {
    return isBlank(this.#field) && this.unsent.length === 0;
  }

  get hasFailed(): boolean {
    return this.unsent.some(({ state }) => state.kind !== "sending");
  }

  /**
   * The part of the field to persist across a reload, or `undefined` if the field has no text. Files are not persisted.
   */
  get savedDraft(): SavedDraft | undefined {
    return this.text.trim() === "" ? undefined : { text: this.text, reachedUpTo: lastReceivedPostRef(this.#field) };
  }

  get isTooLong(): boolean {
    const texts = JSON.stringify([this.text, ...this.files.map(({ name, type }) => name + type)]);
    const bytes = new TextEncoder().encode(texts).length + this.files.length * FILE_PART_BYTES;
    return bytes > CONTENT_BYTES_MAX - CONTEXT_BYTES;
  }

  get canSubmit(): boolean {
    return !isBlank(this.#field) && !this.isTooLong;
  }

  /**
   * Returns a draft with the field's text or files changed. The rows in `seen` are recorded only on the first edit,
   * because a "yes" does not answer a post that arrives an instant before Enter is pressed. The choice to keep
   * the location is reset when a file is added, because the user made it for the others.
   */
  edit(
    change: Partial<Pick<MessageFieldContents, "text" | "files" | "location">>,
    seen: readonly Row[] | undefined,
  ): Draft {
    const field = isBlank(this.#field) ? { ...EMPTY, text: this.text } : this.#field;
    const location = change.files?.some((file) => !this.files.includes(file)) ? undefined : field.location;
    const edited = { ...field, location, ...change, shown: field.shown ?? seen };
    return new Draft(edited, this.unsent, this.#nextId, this.#replied);
  }

  /**
   * Replaces the field's text with a draft saved during an earlier visit or by another tab. Attached files are kept.
   */
  restore(saved: SavedDraft | undefined): Draft {
    const field = this.files.length > 0 ? this.#field : EMPTY;
    return new Draft({ ...field, text: "", ...saved }, this.unsent, this.#nextId, this.#replied);
  }

  /** Clears the field and returns the post to send, or `undefined` if nothing can be sent, as on a repeated call. */
  submit(seen: readonly Row[]): { draft: Draft; post: UnsentPost } | undefined {
    if (!this.canSubmit) return undefined;
    const text = this.text.trim() === "" ? "" : this.text;
    const { shown = seen } = this.#field;
    const post: UnsentPost = { ...this.#field, text, shown, id: this.#nextId, state: { kind: "sending" } };
    return { draft: new Draft(EMPTY, [...this.unsent, post], this.#nextId + 1, this.#replied), post };
  }

  /** Returns whether an app card's reply to this row is still unsent or was stored recently. */
  hasRepliedTo({ hash }: Row): boolean {
    return this.#replied.includes(hash) || this.unsent.some(({ reply }) => reply?.to.hash === hash);
  }

  /**
   * Queues an app card's reply without touching the field, and returns the post to send. Returns `undefined` if the
   * user has already replied to that post.
   */
  reply(reply: CardReply, text: string, shown: readonly Row[]): { draft: Draft; post: UnsentPost } | undefined {
    if (this.hasRepliedTo(reply.to)) return undefined;
    const post: UnsentPost = { reply, text, files: [], shown, id: this.#nextId, state: { kind: "sending" } };
    return { draft: new Draft(this.#field, [...this.unsent, post], this.#nextId + 1, this.#replied), post };
  }

  /**
   * Marks a failed post as sending again and returns it. Returns `undefined` if the post is not in the failed state.
   * `location` replaces the post's choice, for this attempt and later ones.
   */
  retry(id: number, location?: UnsentPost["location"]): { draft: Draft; post: UnsentPost } | undefined {
    const failed = this.#find(id);
    if (failed?.state.kind !== "failed") return undefined;
    const post: UnsentPost = { ...failed, location: location ?? failed.location, state: { kind: "sending" } };
    const unsent = this.unsent.map((other) => (other === failed ? post : other));
    return { draft: new Draft(this.#field, unsent, this.#nextId, this.#replied), post };
  }

  /** Adds a post that a closed page has left unsent, and returns it. */
  addInterrupted({ text, reachedUpTo, fileNames }: SavedPost): { draft: Draft; post: UnsentPost } {
    const state = { kind: "interrupted", fileNames } as const;
    const post: UnsentPost = { text, files: [], shown: [], reachedUpTo, id: this.#nextId, state };
    return { draft: new Draft(this.#field, [...this.unsent, post], this.#nextId + 1, this.#replied), post };
  }

  hasUnsent(id: number): boolean {
    return this.#find(id) !== undefined;
  }

  /** Removes an unsent post without touching the field. */
  discard(id: number): Draft {
    return new Draft(this.#field, this.#without(id), this.#nextId, this.#replied);
  }

  setPostState(id: number, state: UnsentPost["state"]): Draft {
    const unsent = this.unsent.map((post) => (post.id === id ? { ...post, state } : post));
    return new Draft(this.#field, unsent, this.#nextId, this.#replied);
  }

  /** Removes a post from the unsent list once it has been stored. From then on, its row represents it. */
  markStored(id: number): Draft {
    const replied = this.#replied.concat(this.#find(id)?.reply?.to.hash ?? []).slice(-REPLIED_MAX);
    return new Draft(this.#field, this.#without(id), this.#nextId, replied);
  }

  /**
   * Moves a failed or interrupted post back into the field, in front of the current text. An app card's reply is
   * discarded instead, so that the card accepts a new one.
   */
  restoreUnsentToDraft(id: number): Draft {
    const post = this.#find(id);
    if (post === undefined || post.state.kind === "sending") return this;
    if (post.reply) return this.discard(id);
    const text = [post.text, this.text].filter((part) => part !== "").join("\n");
    // Keep the older of the two records of what the user had seen, so that the merged text does not claim to answer a
    // post that arrived after either half was started.
    const { shown, reachedUpTo } = wasStartedEarlier(this.#field, post) ? this.#field : post;
    const field: MessageFieldContents = {
      text,
      files: [...post.files, ...this.files],
      // A choice to keep the location must not spread to files for which it was not made.
      location: post.location === "keep" && (this.files.length === 0 || this.keepsLocation) ? "keep" : undefined,
      // An interrupted post has no rows. As for a restored draft, they are recorded at the next edit.
      shown: shown === post.shown && post.state.kind === "interrupted" ? undefined : shown,
      reachedUpTo,
    };
    return new Draft(field, this.#without(id), this.#nextId, this.#replied);
  }

  #find(id: number): UnsentPost | undefined {
    return this.unsent.find((post) => post.id === id);
  }

  #without(id: number): UnsentPost[] {
    return this.unsent.filter((post) => post.id !== id);
  }
}
