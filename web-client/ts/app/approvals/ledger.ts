/** The approvals that an agent has asked for, in the values of its store. They are never deleted: a key must stay used. */
import type { Endpoint } from "../../endpoint/index.js";
import { ConclaveError } from "../../rules/errors.js";
import { sha256 } from "../../rules/content/cipher.js";
import type { AgentAddress, UserAddress } from "../../rules/types.js";
import { type Change, changed, type StoredApproval, type Terms } from "../../rules/approvals/inquiry.js";

/** The place of one approval, which may be empty. */
export class LedgerEntry {
  /** Stands for the addressee and the key, in 48 hexadecimal digits. */
  readonly id: string;
  readonly #endpoint: Endpoint;

  constructor(endpoint: Endpoint, id: string) {
    this.#endpoint = endpoint;
    this.id = id;
  }

  /** @throws {@link ConclaveError} `invalid-address` */
  static async of(endpoint: Endpoint, to: AgentAddress | UserAddress, key: string): Promise<LedgerEntry> {
    if (typeof to !== "string" || !/^(agent|user):./s.test(to) || to === endpoint.address)
      throw new ConclaveError("invalid-address", "an approval is asked of `user:ID`, or of another `agent:NAME`");
    const digest = await sha256(new TextEncoder().encode(JSON.stringify([to, key])));
    return new LedgerEntry(endpoint, digest.slice(0, 48));
  }

  get valueKey(): string {
    return `approvals/asked/${this.id}`;
  }

  /** The key of `sendOnce` for one of the approval's posts. It is also the `id` in that post's context, for all devices. */
  postKey(kind: string): string {
    return `${kind}-${this.id}`;
  }

  find(): Promise<StoredApproval | undefined> {
    return this.#endpoint.values.get<StoredApproval>(this.valueKey);
  }

  async load(): Promise<StoredApproval> {
    return present(await this.find());
  }

  /** Returns what is stored afterwards. That has other terms if another call came first. */
  create(terms: Terms): Promise<StoredApproval> {
    return this.#endpoint.values.putIfAbsent<StoredApproval>(this.valueKey, { ...terms, devices: [] });
  }

  async change(change: Change): Promise<void> {
    await this.#endpoint.values.update<StoredApproval>(this.valueKey, (stored) => changed(present(stored), change));
  }
}

function present(stored: StoredApproval | undefined): StoredApproval {
  if (stored === undefined) throw new ConclaveError("corrupt", "the value of an approval has been deleted");
  return stored;
}
