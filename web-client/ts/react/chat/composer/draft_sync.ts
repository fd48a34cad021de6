/**
 * Keeps one conversation's message field in sync with the endpoint's store, so that its text survives a reload and is
 * deleted together with the history.
 *
 * Changes are written as often as a `SaveThrottle` allows. A tab adopts whatever another tab has written, even if its
 * own save is still scheduled. The last write therefore wins, and sending the text in one tab clears it in all of them.
 */
import { watchEvents } from "../../../views/live_value.js";
import { conversationValueKey } from "../../../rules/conversation_key.js";
import type { Endpoint } from "../../../endpoint/endpoint.js";
import { internalsOf } from "../../../endpoint/internals.js";
import type { ValueEntry } from "../../../owner/key_value_row_store.js";
import { DRAFT_PREFIX } from "../../../rules/conversation_keys.js";
import type { Address } from "../../../rules/types.js";
import { KeyedQueue } from "../../../rules/util/keyed_queue.js";
import { VALUE_LENGTH_MAX } from "../../../store/key_value_store.js";
import { SaveThrottle } from "../rules/save_throttle.js";
import { isSameDraft, parseSavedDraft, type SavedDraft } from "../rules/saved_draft.js";

/** The interface through which `DraftSync` reads and updates the message field. */
export interface SyncedField {
  get(): SavedDraft | undefined;
  /** Replaces the field's text with the stored draft. */
  restore(saved: SavedDraft | undefined): void;
  /** Puts the draft of an earlier visit in front of the field's text. */
  prepend(saved: SavedDraft): void;
  /** Called when the store is known to contain the field's text. */
  onSaved(): void;
}

/** What this tab knows about the draft in the store. */
type StoredDraftState =
  | { readonly kind: "unread"; readonly draft?: undefined }
  | { readonly kind: "known"; readonly draft: SavedDraft | undefined }
  /** A write is in flight or has failed, so the store may contain either `draft` or `written`. */
  | { readonly kind: "unconfirmed"; readonly draft: SavedDraft | undefined; readonly written: SavedDraft | undefined };

export class DraftSync {
  readonly #key: string;
  readonly #field: SyncedField;
  readonly #queue = new KeyedQueue<string>();
  /**
   * The endpoint passed to the latest `syncWith` call. It is kept after following stops, because a write may still be
   * queued.
   */
  #endpoint: Endpoint | undefined;
  #throttle: SaveThrottle | undefined;
  #stored: StoredDraftState = { kind: "unread" };
  #stopWatching: (() => void) | undefined;

  constructor(address: Address, field: SyncedField) {
    this.#key = conversationValueKey(DRAFT_PREFIX, address);
    this.#field = field;
  }

  /** Whether the field's current text has been saved to the store. */
  get isSaved(): boolean {
    return this.#stored.kind !== "unconfirmed" && isSameDraft(this.#stored.draft, this.#field.get());
  }

  /**
   * Restores the stored text and starts watching for other tabs' writes. Call the returned function when the field
   * unmounts, which saves any unsaved change. If the field contains text, watching continues even then, because another
   * tab may send that text.
   */
  syncWith(endpoint: Endpoint): () => void {
    this.#endpoint = endpoint;
    this.#throttle = new SaveThrottle(internalsOf(endpoint).clock, () => this.#sync());
    this.#stopWatching?.();
    const watch = watchEvents(
      endpoint,
      (event) => event.kind === "missed" || (event.kind === "value" && event.key === this.#key),
    );
    const stop = watch(() => this.#sync());
    this.#stopWatching = stop;
    this.#sync();
    return () => {
      this.#saveBeforeClosing(endpoint);
      if (this.#field.get() === undefined) stop();
    };
  }

  /**
   * Saves any unsaved change and tracks the write as a pending send, so that `Endpoint.close` waits for it if the
   * provider is also unmounting.
   */
  #saveBeforeClosing(endpoint: Endpoint): void {
    if (this.isSaved) return;
    const { pendingSends, log } = internalsOf(endpoint);
    this.saveNow();
    const waitUntilSaved = (): Promise<void> => this.#queue.run(this.#key, () => Promise.resolve());
    pendingSends.runWithPreparation(waitUntilSaved).catch(log.failureHandler("saving a draft"));
  }

  /** Saves any unsaved change as soon as the throttle allows. */
  saveSoon(): void {
    if (!this.isSaved) this.#throttle?.requestSave();
  }

  /** Starts saving any unsaved change immediately. */
  saveNow(): void {
    if (!this.isSaved) this.#throttle?.saveNow();
  }

  /**
   * Lets `commit` save the draft together with a change to the outbox, so that a crash can neither lose a text nor
   * restore one that was sent. `draftAfter` returns what the field will hold once `commit` has resolved.
   */
  saveWith<T>(draftAfter: () => SavedDraft | undefined, commit: (draft?: ValueEntry) => Promise<T>): Promise<T> {
    return this.#queue.run(this.#key, async () => {
      const stored = this.#stored;
      const after = draftAfter();
      // A text that is too long to save must not hold up the post.
      const draft = JSON.stringify(after ?? null).length > VALUE_LENGTH_MAX ? undefined : after;
      if (stored.kind === "unread" || (stored.kind === "known" && isSameDraft(stored.draft, draft))) return commit();
      this.#stored = { kind: "unconfirmed", draft: stored.draft, written: draft };
      const result = await commit({ key: this.#key, json: draft ? JSON.stringify(draft) : null });
      this.#stored = { kind: "known", draft };
      this.#field.onSaved();
      return result;
    });
  }

  /** Whether the field has changed since this tab last read the store or tried to write to it. */
  get #hasChanged(): boolean {
    const stored = this.#stored;
    if (stored.kind === "unread") return false;
    return !isSameDraft(stored.kind === "known" ? stored.draft : stored.written, this.#field.get());
  }

  /**
   * Saves the field if it has changed and no later save is scheduled, and otherwise reloads it from the store. A
   * failure is logged, and the next call retries.
   */
  #sync(): void {
    const endpoint = this.#endpoint;
    if (endpoint === undefined) return;
    const job = (): Promise<void> =>
      this.#hasChanged && !this.#throttle?.isScheduled ? this.#write(this.#field.get()) : this.#read();
    this.#queue.runCoalesced(this.#key, job).catch(internalsOf(endpoint).log.failureHandler("saving a draft"));
  }

  async #read(): Promise<void> {
    const typedEarlier = this.#field.get();
    const found = parseSavedDraft(await this.#endpoint?.values.get(this.#key));
    const before = this.#stored;
    const typed = this.#field.get();
    if (this.#hasChanged) {
      // Leave the change to its scheduled save, unless another tab has written since the last keystroke. That tab may
      // have sent the text, and the save would bring it back.
      const isKnown =
        isSameDraft(found, before.draft) || (before.kind === "unconfirmed" && isSameDraft(found, before.written));
      if (isKnown || !isSameDraft(typed, typedEarlier)) return;
    }
    this.#stored = { kind: "known", draft: found };
    // If the user started typing before the saved text was restored, keep both.
    if (before.kind === "unread" && found !== undefined) this.#field.prepend(found);
    else if (isSameDraft(found, typed)) this.#field.onSaved();
    // No other tab has saved a draft, so the field still holds the latest text. Save that text now, because the earlier
    // attempt either failed or was waiting for this read.
    else if (isSameDraft(found, before.draft)) await this.#write(typed);
    else this.#field.restore(found);
  }

  async #write(draft: SavedDraft | undefined): Promise<void> {
    const values = this.#endpoint?.values;
    if (values === undefined) return;
    this.#stored = { kind: "unconfirmed", draft: this.#stored.draft, written: draft };
    await (draft === undefined ? values.delete(this.#key) : values.put(this.#key, draft));
    this.#stored = { kind: "known", draft };
    this.#field.onSaved();
  }
}
