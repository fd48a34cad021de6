/**
 * The state of a conversation's draft. A chat must neither lose text nor send it twice, so text is always in exactly
 * one place: the message field, a *submission* that is being stored, or the outbox. Until it is in the outbox, it is
 * part of the saved draft, which `restore` brings back after a reload or from another tab. Does no I/O.
 */
import { CONTENT_BYTES_MAX } from "../../../rules/content/encode.js";
import type { Content } from "../../../rules/types.js";
import { type PostRef, lastCertifiedBeforeGap } from "../../../views/rules/post_context.js";
import type { Row } from "../../../conversations/rules/types.js";
import { joinDrafts, type SavedDraft } from "./saved_draft.js";

/**
 * The bytes reserved in a post for JSON framing and for its context (the part that records which posts the author had
 * seen), assuming that the context lists 64 hashes.
 */
const CONTEXT_BYTES = 3_500;

/** The space that a file part takes in a post, excluding its name and media type. */
const FILE_PART_BYTES = 320;

/** A reply sent by a button on an app card. */
export interface CardReply {
  readonly to: Row;
  readonly body: string | Content;
}

/** What the user has written for one post. */
export interface Writing {
  readonly text: string;
  readonly files: readonly File[];
  /** What the author has chosen to do with any location in the files. By default, it is removed. */
  readonly location?: "remove-if-possible" | "keep" | undefined;
  /** The rows that the author had seen when they started writing, or `undefined` if none had loaded. */
  readonly shown: readonly Row[] | undefined;
  /** For a restored draft, the last post that counts as seen by the author. Later rows in `shown` are ignored. */
  readonly reachedUpTo?: PostRef | undefined;
}

/** A post that has been submitted from the message field or an app card, but is not in the timeline yet. */
export interface Submission extends Writing {
  readonly id: number;
  /** The reply from an app card. If present, its body is sent, and `text` only describes it. */
  readonly reply?: CardReply;
  /** How much of the files has been stored, from 0 to 1. */
  readonly fraction?: number;
  /** Whether the post is in the outbox, and only waits for its row to be rendered. */
  readonly isStored?: boolean;
}

interface DraftState {
  readonly field: Writing;
  readonly submissions: readonly Submission[];
  readonly nextId: number;
  readonly failure: { readonly error: unknown } | undefined;
}

const EMPTY: Writing = { text: "", files: [], shown: undefined };

const isBlank = ({ text, files }: Writing): boolean => text.trim() === "" && files.length === 0;

/** Returns the last certified post that had reached the author when they started writing. */
const lastReceivedPostRef = ({ shown = [], reachedUpTo }: Writing): PostRef =>
  reachedUpTo ?? lastCertifiedBeforeGap(shown);

const toSaved = (writing: Writing): SavedDraft | undefined =>
  writing.text.trim() === "" ? undefined : { text: writing.text, reachedUpTo: lastReceivedPostRef(writing) };

/** Returns whether the user had received fewer posts when starting the text in `field` than when starting `post`. */
function wasStartedEarlier(field: Writing, post: Writing): boolean {
  if (isBlank(field) || (field.shown ?? field.reachedUpTo) === undefined) return false;
  const distance = lastReceivedPostRef(post).position - lastReceivedPostRef(field).position;
  return distance === 0 ? (field.shown?.length ?? 0) < (post.shown?.length ?? 0) : distance > 0;
}

/** Returns the text of a post that the message field can hold, or `undefined` for any other, such as a card's reply. */
export function editableTextOf(row: Row): string | undefined {
  const { parts, quotation } = row;
  if (quotation !== undefined || parts.some(({ kind }) => kind === "data")) return undefined;
  // The field needs the text as it was typed, and displays it by itself.
  // oxlint-disable-next-line conclave/no-raw-content
  return row.content.flatMap((part) => (part.type === "text" ? part.text : [])).join("\n");
}

/**
 * Everything that the user has written in one conversation and that is not yet stored as a post. It is immutable: each
 * change returns a new draft.
 */
export class Draft {
  readonly #state: DraftState;

  constructor(state: DraftState = { field: EMPTY, submissions: [], nextId: 0, failure: undefined }) {
    this.#state = state;
  }

  get text(): string {
    return this.#state.field.text;
  }

  get files(): readonly File[] {
    return this.#state.field.files;
  }

  get submissions(): readonly Submission[] {
    return this.#state.submissions;
  }

  /** Why the last submission could not be stored. It is cleared by the next change. */
  get failure(): DraftState["failure"] {
    return this.#state.failure;
  }

  /** Whether the user has chosen to send the attached files with their location. */
  get keepsLocation(): boolean {
    return this.#state.field.location === "keep";
  }

  /** Whether there is nothing for the composer to show. */
  get isEmpty(): boolean {
    return isBlank(this.#state.field) && this.submissions.length === 0 && this.failure === undefined;
  }

  /** The text to persist across a reload, or `undefined` if there is none. Files are not persisted. */
  get savedDraft(): SavedDraft | undefined {
    const unstored = this.submissions.filter(({ reply, isStored }) => !reply && !isStored);
    const [first, ...later] = [...unstored, this.#state.field].flatMap((writing) => toSaved(writing) ?? []);
    return first && later.reduce(joinDrafts, first);
  }

  get isTooLong(): boolean {
    const texts = JSON.stringify([this.text, ...this.files.map(({ name, type }) => name + type)]);
    const bytes = new TextEncoder().encode(texts).length + this.files.length * FILE_PART_BYTES;
    return bytes > CONTENT_BYTES_MAX - CONTEXT_BYTES;
  }

  get canSubmit(): boolean {
    return !isBlank(this.#state.field) && !this.isTooLong;
  }

  /**
   * Returns a draft with the field's text or files changed. The rows in `seen` are recorded only on the first edit,
   * because a "yes" does not answer a post that arrives an instant before Enter is pressed. The choice to keep
   * the location is reset when a file is added, because the user made it for the others.
   */
  edit(change: Partial<Pick<Writing, "text" | "files" | "location">>, seen: readonly Row[] | undefined): Draft {
    const field = isBlank(this.#state.field) ? { ...EMPTY, text: this.text } : this.#state.field;
    const location = change.files?.some((file) => !this.files.includes(file)) ? undefined : field.location;
    return this.#with({ field: { ...field, location, ...change, shown: field.shown ?? seen }, failure: undefined });
  }

  /** Replaces the field's text with a draft that another tab has saved. Attached files are kept. */
  restore(saved: SavedDraft | undefined): Draft {
    const field = this.files.length > 0 ? this.#state.field : EMPTY;
    return this.#with({ field: { ...field, text: "", ...saved }, failure: undefined });
  }

  /** Puts a draft from an earlier visit in front of whatever the user has typed since the page opened. */
  prepend(saved: SavedDraft): Draft {
    return this.restore(joinDrafts(saved, toSaved(this.#state.field)));
  }

  /** Clears the field and returns the post to send, or `undefined` if nothing can be sent, as on a repeated call. */
  submit(seen: readonly Row[]): { draft: Draft; post: Submission } | undefined {
    if (!this.canSubmit) return undefined;
    const { field } = this.#state;
    return this.#add({ ...field, text: this.text.trim() === "" ? "" : this.text, shown: field.shown ?? seen }, EMPTY);
  }

  /** Returns whether an app card's reply to this row is on its way to the timeline. */
  hasRepliedTo({ hash }: Row): boolean {
    return this.submissions.some(({ reply }) => reply?.to.hash === hash);
  }

  /**
   * Submits an app card's reply without touching the field, and returns the post to send. Returns `undefined` if the
   * user has already replied to that post.
   */
  reply(reply: CardReply, text: string, shown: readonly Row[]): { draft: Draft; post: Submission } | undefined {
    return this.hasRepliedTo(reply.to) ? undefined : this.#add({ reply, text, files: [], shown }, this.#state.field);
  }

  update(id: number, change: Pick<Submission, "fraction" | "isStored">): Draft {
    return this.#with({
      submissions: this.submissions.map((post) => (post.id === id ? { ...post, ...change } : post)),
    });
  }

  /** Removes a submission. From then on, its row represents it. */
  finish(id: number): Draft {
    return this.#with({ submissions: this.submissions.filter((post) => post.id !== id) });
  }

  /**
   * Moves a submission that has failed or was cancelled back into the field. An app card's reply is discarded instead,
   * so that the card accepts a new one.
   */
  withdraw(id: number, failure: DraftState["failure"]): Draft {
    const post = this.submissions.find((one) => one.id === id);
    const rest = this.finish(id);
    return (post === undefined || post.reply ? rest : rest.putBack(post)).#with({ failure });
  }

  /** Puts a post that was not sent into the field, in front of the current text. */
  putBack(post: Writing): Draft {
    const { field } = this.#state;
    const text = [post.text, this.text].filter((part) => part !== "").join("\n");
    // Keep the older of the two records of what the user had seen, so that the merged text does not claim to answer a
    // post that arrived after either half was started.
    const { shown, reachedUpTo } = wasStartedEarlier(field, post) ? field : post;
    // A choice to keep the location must not spread to files for which it was not made.
    const isKept = [post, field].every(({ files, location }) => files.length === 0 || location === "keep");
    const files = [...post.files, ...this.files];
    const location = isKept && files.length > 0 ? "keep" : undefined;
    return this.#with({ field: { text, files, location, shown, reachedUpTo }, failure: undefined });
  }

  #add(written: Omit<Submission, "id">, field: Writing): { draft: Draft; post: Submission } {
    const { nextId } = this.#state;
    const post = { ...written, id: nextId };
    const submissions = [...this.submissions, post];
    return { draft: new Draft({ field, submissions, nextId: nextId + 1, failure: undefined }), post };
  }

  #with(change: Partial<DraftState>): Draft {
    return new Draft({ ...this.#state, ...change });
  }
}
