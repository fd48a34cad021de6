/** The approvals that an agent has asked for, in the notes of its store. They are never deleted: a key must stay used. */
import type { Endpoint } from "../endpoint.js";
import type { AgentAddress, UserAddress } from "../types.js";
import { type Change, type StoredApproval, type Terms } from "./inquiry.js";
/** The place of one approval, which may be empty. */
export declare class LedgerEntry {
  #private;
  /** Stands for the addressee and the key, in 48 hexadecimal digits. */
  readonly id: string;
  constructor(endpoint: Endpoint, id: string);
  /** @throws {@link SendError} `invalid-address` */
  static of(endpoint: Endpoint, to: AgentAddress | UserAddress, key: string): Promise<LedgerEntry>;
  get noteKey(): string;
  /** The key of `sendOnce` for one of the approval's posts. It is also the `id` in that post's context, for all devices. */
  postKey(kind: string): string;
  find(): Promise<StoredApproval | undefined>;
  load(): Promise<StoredApproval>;
  /** Returns what is stored afterwards. That has other terms if another call came first. */
  create(terms: Terms): Promise<StoredApproval>;
  change(change: Change): Promise<void>;
}
