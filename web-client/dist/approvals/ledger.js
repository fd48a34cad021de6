import { HistoryError, SendError } from "../errors.js";
import { sha256 } from "../files/cipher.js";
import { changed } from "./inquiry.js";
/** The place of one approval, which may be empty. */
export class LedgerEntry {
  /** Stands for the addressee and the key, in 48 hexadecimal digits. */
  id;
  #endpoint;
  constructor(endpoint, id) {
    this.#endpoint = endpoint;
    this.id = id;
  }
  /** @throws {@link SendError} `invalid-address` */
  static async of(endpoint, to, key) {
    if (typeof to !== "string" || !/^(agent|user):./s.test(to) || to === endpoint.address)
      throw new SendError("invalid-address", "an approval is asked of `user:ID`, or of another `agent:NAME`");
    const digest = await sha256(new TextEncoder().encode(JSON.stringify([to, key])));
    return new LedgerEntry(endpoint, digest.slice(0, 48));
  }
  get noteKey() {
    return `approvals/asked/${this.id}`;
  }
  /** The key of `sendOnce` for one of the approval's posts. It is also the `id` in that post's context, for all devices. */
  postKey(kind) {
    return `${kind}-${this.id}`;
  }
  find() {
    return this.#endpoint.notes.get(this.noteKey);
  }
  async load() {
    return present(await this.find());
  }
  /** Returns what is stored afterwards. That has other terms if another call came first. */
  create(terms) {
    return this.#endpoint.notes.putIfAbsent(this.noteKey, { ...terms, devices: [] });
  }
  async change(change) {
    await this.#endpoint.notes.update(this.noteKey, (stored) => changed(present(stored), change));
  }
}
function present(stored) {
  if (stored === undefined) throw new HistoryError("corrupt", "the note of an approval has been deleted");
  return stored;
}
