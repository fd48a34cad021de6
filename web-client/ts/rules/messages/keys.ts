/** The keys of the values in which threads keep what others have sent. `endpoint/forget_threads.ts` deletes them. */
import type { Party } from "../content/statement.js";
import type { Address } from "../types.js";

export const RECORDS = "threads/records/";
export const TRANSFERS = "threads/transfers/";
export const CURSORS = "threads/cursors/";
/** The senders whose posts are not read. */
export const FULL = "threads/full/";

/** The prefixes of the values of one thread, beside its record. */
export const keysOf = (id: string) => ({
  all: `threads/of/${id}/`,
  /** The messages, by index. */
  messages: `threads/of/${id}/messages/`,
  /** By hash: a message's index, or an `Absent`. */
  indexes: `threads/of/${id}/indexes/`,
  /** By hash: the device to ask for an absent message, until it is asked. */
  wanted: `threads/of/${id}/wanted/`,
  /** By device: its latest certified confirmation. */
  confirmations: `threads/of/${id}/confirmations/`,
  sharing: `threads/of/${id}/sharing`,
});

export const usageKey = (sender: Party): string => `threads/usage/${encodeURIComponent(sender)}`;
export const fullKey = (sender: Party): string => FULL + encodeURIComponent(sender);

/** The address of a large group is longer than a key may be. Two groups that share a key only share their place in the list. */
export const cursorKey = (conversation: Address): string => CURSORS + conversation.slice(0, 1_000);
