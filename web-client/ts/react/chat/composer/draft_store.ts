/**
 * An observable store that holds one conversation's `Draft` and sends its posts. It lives as long as the provider,
 * because a draft must survive when the user switches to another conversation. `rules/draft.ts` defines the
 * state changes, and a `DraftSync` persists the text across reloads.
 */
import type { Row } from "../../../conversations/rules/types.js";
import type { ConversationActions } from "../../../views/types.js";
import type { Endpoint } from "../../../endpoint/endpoint.js";
import { internalsOf } from "../../../endpoint/internals.js";
import type { Address } from "../../../rules/types.js";
import { type CardReply, Draft, editableTextOf, type Submission } from "../rules/draft.js";
import { DraftSync } from "./draft_sync.js";

type SendPostFn = ConversationActions["send"];

/**
 * The events after which the user may switch tabs, sign out or lose the page, so the text is saved at once. They are
 * captured at the window, because `blur` does not bubble.
 */
const LEAVING_EVENTS = ["blur", "visibilitychange", "beforeunload"];

export class DraftStore {
  #draft = new Draft();
  readonly #listeners = new Set<() => void>();
  /** The abort controller of each send in flight, by the id of its submission. */
  readonly #sending = new Map<number, AbortController>();
  readonly #address: Address;
  readonly #sync: DraftSync;
  #endpoint: Endpoint | undefined;
  readonly #isInUse: () => boolean;
  readonly #onLeaving = (event: Event): void => {
    this.#sync.saveNow();
    // Ask even though the save has started, because a page cannot wait for a write while it unloads.
    if (event.type === "beforeunload" && this.#isInUse()) event.preventDefault();
  };

  /**
   * Creates the draft store for a conversation. `isInUse` returns false after a sign-out, when no page can show the
   * draft any more.
   */
  constructor(address: Address, isInUse: () => boolean) {
    this.#address = address;
    this.#isInUse = isInUse;
    this.#sync = new DraftSync(address, {
      get: () => this.#draft.savedDraft,
      restore: (saved) => this.#set(this.#draft.restore(saved)),
      prepend: (saved) => this.#set(this.#draft.prepend(saved)),
      onSaved: () => this.#updateListeners(),
    });
  }

  /** Whether a reload could lose attached files or unsaved text. The endpoint prompts for a send in flight. */
  get #hasUnsavedWork(): boolean {
    return this.#draft.files.length > 0 || !this.#sync.isSaved;
  }

  /** Restores the saved text and keeps it in sync with the endpoint's store. See `DraftSync.syncWith`. */
  syncWith(endpoint: Endpoint): () => void {
    this.#endpoint = endpoint;
    return this.#sync.syncWith(endpoint);
  }

  readonly get = (): Draft => this.#draft;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  edit(change: Parameters<Draft["edit"]>[0], seen: readonly Row[] | undefined): void {
    this.#set(this.#draft.edit(change, seen));
  }

  /** Sends the contents of the message field. Returns whether there was anything to send. */
  submit(send: SendPostFn, seen: readonly Row[]): boolean {
    const next = this.#draft.submit(seen);
    if (next !== undefined) void this.#send(next, send);
    return next !== undefined;
  }

  reply(reply: CardReply, text: string, send: SendPostFn, seen: readonly Row[]): void {
    const next = this.#draft.reply(reply, text, seen);
    if (next !== undefined) void this.#send(next, send);
  }

  /** Cancels a submission. It moves back into the message field, unless it is stored first. */
  cancel(id: number): void {
    this.#sending.get(id)?.abort();
  }

  /** Moves a post from the outbox back into the message field, together with its files. */
  async takeBack(row: Row): Promise<void> {
    const endpoint = this.#endpoint;
    if (endpoint === undefined) return;
    const files: File[] = [];
    for (const file of row.files) files.push(new File([await endpoint.download(file)], file.name, { type: file.type }));
    const post = { text: editableTextOf(row) ?? "", files, shown: undefined, reachedUpTo: row.outbox?.reachedUpTo };
    await this.#sync.saveWith(
      () => this.#draft.putBack(post).savedDraft,
      async (draft) => {
        await internalsOf(endpoint).client.call("removeUnsent", [
          { address: this.#address, postId: row.postId },
          draft,
        ]);
        this.#set(this.#draft.putBack(post));
      },
    );
  }

  /** Stores a submission, or puts it back into the field. Never rejects. */
  async #send({ draft, post }: { draft: Draft; post: Submission }, send: SendPostFn): Promise<void> {
    const { id, text, files, location, shown, reachedUpTo, reply } = post;
    const sending = new AbortController();
    const { signal } = sending;
    this.#sending.set(id, sending);
    this.#set(draft);
    const stored = (): Draft => this.#draft.update(id, { isStored: true });
    const options: Parameters<SendPostFn>[1] = {
      ...{ files, location, shown, reachedUpTo, replyTo: reply?.to, signal },
      onProgress: ({ bytes, total }) => this.#set(this.#draft.update(id, { fraction: bytes / Math.max(total, 1) })),
      commitWithDraft: (commit) =>
        this.#sync.saveWith(
          () => stored().savedDraft,
          (entry) => commit(entry).then((result) => (this.#set(stored()), result)),
        ),
    };
    await send(reply?.body ?? text, options).then(
      () => this.#set(this.#draft.finish(id)),
      (error: unknown) => this.#set(this.#draft.withdraw(id, error === signal.reason ? undefined : { error })),
    );
    this.#sending.delete(id);
  }

  #set(draft: Draft): void {
    this.#draft = draft;
    this.#sync.saveSoon();
    this.#updateListeners();
    for (const listener of [...this.#listeners]) listener();
  }

  /**
   * Adds or removes the listeners for `LEAVING_EVENTS`. They are registered only while there is unsaved work, because a
   * `beforeunload` listener keeps the page out of Firefox's back/forward cache.
   */
  #updateListeners(): void {
    const update = this.#hasUnsavedWork ? addEventListener : removeEventListener;
    for (const type of LEAVING_EVENTS) update(type, this.#onLeaving, { capture: true });
  }
}
