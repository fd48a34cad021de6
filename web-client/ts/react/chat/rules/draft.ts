/**
 * A chat must neither lose a text nor send it twice. So a text is always in exactly one place: in the message field, among the *unsent*
 * posts, or in the store. Only the person moves it back into the field. A late failure therefore never changes what she is typing.
 * Does no I/O.
 */
import { CONTENT_BYTES_MAX } from "../../../rules/content/encode.js";
import type { Row } from "../../../conversations/rules/types.js";

/** The room that a post's context and framing take, if it counts announced posts of 31 members. */
const CONTEXT_BYTES = 1_900;

/** A post that has left the field, and is not stored yet. */
export interface UnsentPost {
  readonly id: number;
  readonly text: string;
  readonly files: readonly File[];
  /** The rows that its author had seen when she began to write. */
  readonly shown: readonly Row[];
  readonly state:
    | { readonly kind: "sending" /** From 0 to 1, once an upload has begun. */; readonly uploaded?: number }
    | { readonly kind: "failed"; readonly error: unknown };
}

/** `shown` is missing until the person has begun to write in a conversation that has loaded. */
type Field = Pick<UnsentPost, "text" | "files"> & { readonly shown: readonly Row[] | undefined };

const EMPTY: Field = { text: "", files: [], shown: undefined };

const isBlank = ({ text, files }: Field): boolean => text.trim() === "" && files.length === 0;

/** What a person has written in one conversation, until it is stored. Each change returns a new draft. */
export class Draft {
  readonly unsent: readonly UnsentPost[];
  readonly #field: Field;
  readonly #nextId: number;

  constructor(field = EMPTY, unsent: readonly UnsentPost[] = [], nextId = 0) {
    this.#field = field;
    this.unsent = unsent;
    this.#nextId = nextId;
  }

  get text(): string {
    return this.#field.text;
  }

  get files(): readonly File[] {
    return this.#field.files;
  }

  /** Whether there is nothing to lose. */
  get isEmpty(): boolean {
    return isBlank(this.#field) && this.unsent.length === 0;
  }

  get isTooLong(): boolean {
    return new TextEncoder().encode(JSON.stringify(this.text)).length > CONTENT_BYTES_MAX - CONTEXT_BYTES;
  }

  get canSubmit(): boolean {
    return !isBlank(this.#field) && !this.isTooLong;
  }

  /** `seen` counts only for the first edit: a post that arrives an instant before the Enter key is not what "yes" answers. */
  edit(change: Partial<Pick<Field, "text" | "files">>, seen: readonly Row[] | undefined): Draft {
    const shown = isBlank(this.#field) ? seen : (this.#field.shown ?? seen);
    return new Draft({ ...this.#field, ...change, shown }, this.unsent, this.#nextId);
  }

  /** Empties the field, and returns the post to send. A second call finds nothing to send. */
  submit(seen: readonly Row[]): { draft: Draft; post: UnsentPost } | undefined {
    if (!this.canSubmit) return undefined;
    const text = this.text.trim() === "" ? "" : this.text;
    const { files, shown = seen } = this.#field;
    const post: UnsentPost = { text, files, shown, id: this.#nextId, state: { kind: "sending" } };
    return { draft: new Draft(EMPTY, [...this.unsent, post], this.#nextId + 1), post };
  }

  /** Returns the post to send again, unless it is being sent already. */
  retry(id: number): { draft: Draft; post: UnsentPost } | undefined {
    const post = this.#find(id);
    return post?.state.kind === "failed" ? { draft: this.update(id, { kind: "sending" }), post } : undefined;
  }

  update(id: number, state: UnsentPost["state"]): Draft {
    const unsent = this.unsent.map((post) => (post.id === id ? { ...post, state } : post));
    return new Draft(this.#field, unsent, this.#nextId);
  }

  /** The post is in the store, and has a row from now on. */
  stored(id: number): Draft {
    return new Draft(this.#field, this.#without(id), this.#nextId);
  }

  /** Moves a failed post back into the field, before what is there. */
  takeBack(id: number): Draft {
    const post = this.#find(id);
    if (post?.state.kind !== "failed") return this;
    const text = [post.text, this.text].filter((part) => part !== "").join("\n");
    const field = { text, files: [...post.files, ...this.files], shown: post.shown };
    return new Draft(field, this.#without(id), this.#nextId);
  }

  #find(id: number): UnsentPost | undefined {
    return this.unsent.find((post) => post.id === id);
  }

  #without(id: number): UnsentPost[] {
    return this.unsent.filter((post) => post.id !== id);
  }
}
