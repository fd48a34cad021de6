/**
 * An observable store that holds one conversation's `Draft` and sends its posts. It lives as long as the provider,
 * because drafts and uploads must survive when the user switches to another conversation. `rules/draft.ts` defines the
 * state changes, and a `DraftSync` persists the text across reloads.
 */
import type { Row } from "../../../conversations/rules/types.js";
import type { ConversationActions } from "../../../views/types.js";
import type { Endpoint } from "../../../endpoint/endpoint.js";
import { internalsOf } from "../../../endpoint/internals.js";
import { hasCode } from "../../../rules/errors.js";
import type { Address } from "../../../rules/types.js";
import { whenSettled } from "../../../rules/util/when_settled.js";
import { type CardReply, Draft, toSavedPost, type UnsentPost } from "../rules/draft.js";
import type { SavedPost } from "../rules/saved_draft.js";
import { DraftSync } from "./draft_sync.js";
import { UnsentPostBackup } from "./unsent_post_backup.js";

type SendPostFn = ConversationActions["send"];

/** A post to send, and the draft that lists it as being sent. */
interface Submission {
  readonly draft: Draft;
  readonly post: UnsentPost;
}

/**
 * The events after which the user may switch tabs, sign out or lose the page, so the text is saved at once. They are
 * captured at the window, because `blur` does not bubble.
 */
const LEAVING_EVENTS = ["blur", "visibilitychange", "beforeunload"];

export class DraftStore {
  #draft = new Draft();
  readonly #listeners = new Set<() => void>();
  /** The abort controller of each send in flight, by the id of its unsent post. */
  readonly #sending = new Map<number, AbortController>();
  readonly #sync: DraftSync;
  readonly #backup: UnsentPostBackup;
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
    this.#isInUse = isInUse;
    this.#backup = new UnsentPostBackup(address);
    this.#sync = new DraftSync(address, {
      get: () => this.#draft.savedDraft,
      restore: (saved) => this.#set(this.#draft.restore(saved)),
      onSaved: () => this.#updateListeners(),
    });
  }

  /**
   * Whether a reload could lose attached files, a failed post or unsaved text. A send in flight is covered by the
   * endpoint's own `beforeunload` prompt, and a card offers its failed reply again.
   */
  get #hasUnsavedWork(): boolean {
    const hasFailed = this.#draft.unsent.some(({ state, reply }) => state.kind === "failed" && reply === undefined);
    return this.#draft.files.length > 0 || hasFailed || !this.#sync.isSaved;
  }

  /**
   * Restores the saved text and keeps it in sync with the endpoint's store (see `DraftSync.syncWith`). Also lists the
   * posts that a closed page has left unsent.
   */
  syncWith(endpoint: Endpoint): () => void {
    this.#endpoint = endpoint;
    const restore = (saved: SavedPost): number => {
      const { draft, post } = this.#draft.addInterrupted(saved);
      this.#set(draft);
      return post.id;
    };
    this.#inBackground(this.#backup.recover(endpoint, restore, (id) => this.#set(this.#draft.discard(id))));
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
    if (next !== undefined) this.#startSending(next, send);
    return next !== undefined;
  }

  reply(reply: CardReply, text: string, send: SendPostFn, seen: readonly Row[]): void {
    const next = this.#draft.reply(reply, text, seen);
    if (next !== undefined) this.#startSending(next, send);
  }

  retry(id: number, send: SendPostFn, location?: UnsentPost["location"]): void {
    const next = this.#draft.retry(id, location);
    if (next !== undefined) this.#startSending(next, send);
  }

  /**
   * Cancels a send in flight. The post moves back into the message field, unless it is stored before the cancellation
   * takes effect.
   */
  cancel(id: number): void {
    this.#sending.get(id)?.abort();
  }

  restoreUnsentToDraft(id: number): void {
    this.#set(this.#draft.restoreUnsentToDraft(id));
    this.#inBackground(this.#backup.delete(id));
  }

  #inBackground(backingUp: Promise<unknown>): void {
    backingUp.catch(
      (error: unknown) =>
        this.#endpoint && internalsOf(this.#endpoint).log.failureHandler("backing up an unsent post")(error),
    );
  }

  /**
   * Sends a post, and makes `Endpoint.close` wait until a failure has been backed up. An app may unmount its provider
   * at that very moment, because the send has revealed that the login has ended.
   */
  #startSending(submission: Submission, send: SendPostFn): void {
    const sending = this.#send(submission, send);
    this.#inBackground(sending);
    // The send has reported its own outcome, so a failed backup must not count as a failed send.
    if (this.#endpoint)
      this.#inBackground(internalsOf(this.#endpoint).pendingSends.runWithPreparation(() => whenSettled(sending)));
  }

  async #send({ draft, post }: Submission, send: SendPostFn): Promise<void> {
    const { id, text, files, location, shown, reachedUpTo, reply } = post;
    const isRetry = this.#draft.hasUnsent(id);
    const sending = new AbortController();
    this.#sending.set(id, sending);
    this.#set(draft);
    const onProgress = ({ bytes, total }: { bytes: number; total: number }): void => {
      // Ignore late reports: after a post has failed, another of its uploads may still be in flight.
      if (this.#sending.get(id) !== sending) return;
      this.#set(this.#draft.setPostState(id, { kind: "sending", uploaded: bytes / Math.max(total, 1) }));
    };
    // A post also waits for the uploads of earlier posts. A card offers its reply again, so that needs no backup.
    const awaitsUpload = draft.unsent.some((other) => other.state.kind === "sending" && other.files.length > 0);
    const isBackedUp = awaitsUpload && reply === undefined;
    if (isBackedUp) this.#inBackground(this.#backup.save(id, toSavedPost(post)));
    const flushing = this.#sync.flush();
    // Expected: the same error fails the send, which awaits it in `beforeStoring`.
    flushing.catch(() => undefined);
    const beforeStoring = isBackedUp || isRetry ? () => flushing.then(() => this.#backup.delete(id)) : () => flushing;
    const options = { files, location, shown, reachedUpTo, beforeStoring, replyTo: reply?.to, onProgress };
    const failure = await send(reply?.body ?? text, { ...options, signal: sending.signal }).then(
      () => undefined,
      (error: unknown) => ({ kind: "failed", error }) as const,
    );
    const isCancelled = sending.signal.aborted;
    this.#sending.delete(id);
    sending.abort();
    this.#set(failure === undefined ? this.#draft.markStored(id) : this.#draft.setPostState(id, failure));
    if (failure === undefined) return;
    if (isCancelled) return this.restoreUnsentToDraft(id);
    // A card offers its reply again, and a post that may have been sent must not come back as unsent.
    if (reply !== undefined || hasCode(failure.error, "delivery-pending")) return;
    // If this rejects, the saved draft may still have the text, which a backup would duplicate.
    await flushing;
    if (this.#draft.hasUnsent(id)) await this.#backup.save(id, toSavedPost(post));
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
