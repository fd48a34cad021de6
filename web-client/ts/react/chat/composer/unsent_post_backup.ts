/**
 * Records the posts that have failed or are waiting for their files to be uploaded, so that none is lost unnoticed if
 * the page or its provider closes. Offline, the wait can last hours, and a phone discards a page without asking. Only a
 * post's text and the names of its files are stored.
 *
 * A tab holds a Web Lock for each of its records until its endpoint closes. A record whose lock is free has been
 * abandoned, and the next chat that shows the conversation takes it over.
 */
import { conversationValueKey } from "../../../conversations/rules/conversation_key.js";
import type { Endpoint } from "../../../endpoint/endpoint.js";
import { UNSENT_PREFIX } from "../../../rules/conversation_keys.js";
import type { Address } from "../../../rules/types.js";
import { parseSavedPosts, type SavedPost } from "../rules/saved_draft.js";

type PostRecord = SavedPost & { readonly lock: string };

/** Acquires a lock if it is free, and returns the function that releases it. */
function tryLock(name: string): Promise<(() => void) | undefined> {
  return new Promise((resolve, reject) => {
    const hold = (lock: Lock | null) => (lock ? new Promise<void>((release) => resolve(release)) : resolve(undefined));
    navigator.locks.request(name, { ifAvailable: true }, hold).catch(reject);
  });
}

export class UnsentPostBackup {
  readonly #key: string;
  /** The lock of each of this tab's records, by the id of its unsent post. */
  readonly #held = new Map<number, { readonly name: string; readonly release: () => void }>();
  /** The posts whose locks were released when the endpoint closed, so that another chat may have taken them over. */
  readonly #released = new Set<number>();
  #endpoint: Endpoint | undefined;

  constructor(address: Address) {
    this.#key = conversationValueKey(UNSENT_PREFIX, address);
  }

  /**
   * Takes over the abandoned records. `restore` must add a record's post to the draft, and return its id there.
   * `discard` must remove a post that another chat has taken over.
   */
  async recover(
    endpoint: Endpoint,
    restore: (post: SavedPost) => number,
    discard: (id: number) => void,
  ): Promise<void> {
    // A test runner's DOM may not implement Web Locks.
    if (!globalThis.navigator?.locks) return;
    if (endpoint !== this.#endpoint) void endpoint.closed.then(() => this.#releaseLocks(endpoint));
    this.#endpoint = endpoint;
    await this.#update(async (records) => {
      for (const record of records) {
        const release = await tryLock(record.lock);
        if (release === undefined) continue;
        // The draft still has its own posts if it has outlived an earlier endpoint.
        const ownId = [...this.#held].find(([, { name }]) => name === record.lock)?.[0];
        const id = ownId ?? restore(record);
        this.#held.set(id, { name: record.lock, release });
        this.#released.delete(id);
      }
      for (const id of this.#released) if (this.#held.delete(id)) discard(id);
      this.#released.clear();
      return records;
    });
  }

  /** Records a post, unless it already has a record. */
  async save(id: number, post: SavedPost): Promise<void> {
    const name = `conclave unsent ${crypto.randomUUID()}`;
    const saving = this.#update(async (records) => {
      const release = this.#held.has(id) ? undefined : await tryLock(name);
      if (release === undefined) return records;
      this.#held.set(id, { name, release });
      return [...records, { ...post, lock: name }];
    });
    await saving.catch((error: unknown) => {
      if (this.#held.get(id)?.name === name) this.#forget(id);
      throw error;
    });
  }

  /** Deletes a post's record. This must finish before the post is stored, or a crash could restore a sent post. */
  async delete(id: number): Promise<void> {
    await this.#update(async (records) => records.filter(({ lock }) => lock !== this.#held.get(id)?.name));
    this.#forget(id);
  }

  #forget(id: number): void {
    this.#held.get(id)?.release();
    this.#held.delete(id);
  }

  /** Lets another chat take over the records, because an app can discard its provider while the page stays open. */
  #releaseLocks(closed: Endpoint): void {
    if (closed !== this.#endpoint) return;
    for (const [id, { release }] of this.#held) {
      release();
      this.#released.add(id);
    }
  }

  /** Adds or removes records. Updates run in call order, and one at a time across all tabs. */
  async #update(change: (records: PostRecord[]) => Promise<PostRecord[]>): Promise<void> {
    if (this.#endpoint === undefined) return;
    const { address, values } = this.#endpoint;
    await navigator.locks.request(`conclave ${address} ${this.#key}`, async () => {
      const before = parseSavedPosts(await values.get(this.#key));
      const after = await change(before);
      if (after.length === before.length) return;
      await (after.length === 0 ? values.delete(this.#key) : values.put(this.#key, after));
    });
  }
}
