/** Deletes the copies that threads keep of a party's messages (decision 0082). `Endpoint.forget` needs this even if no thread was opened. */
import type { Party } from "../rules/content/statement.js";
import { fullKey, keysOf, RECORDS, TRANSFERS, usageKey } from "../rules/messages/keys.js";
import type { Sharing } from "../rules/messages/sharing.js";
import type { StoredThread } from "../rules/messages/stored.js";
import { PAGE_ROWS_MAX } from "./owner/value_rows.js";
import type { Commit, Values } from "./values.js";

/**
 * Deletes the threads whose only other member is `party`, and its quota. It reads every thread's record, but no other thread's messages.
 * Resolves with `false` if it has stopped after `commitsMax` commits. It is safe to repeat.
 *
 * @internal
 */
export async function forgetThreads(values: Values, party: Party, commitsMax = Infinity): Promise<boolean> {
  for await (const [key, { name }] of values.scan<StoredThread>(RECORDS, "")) {
    if (name.members.length > 2 || !name.members.includes(party)) continue;
    do {
      if (commitsMax-- === 0) return false;
      await values.transact<StoredThread>(key, async (thread) => thread && withoutPage(values, thread));
    } while ((await values.get(key)) !== undefined);
  }
  for (const key of [usageKey(party), fullKey(party)]) await values.delete(key);
  return true;
}

/** The record goes with the last page, so that a repeated call finds the rest. */
async function withoutPage(values: Values, thread: StoredThread): Promise<Commit<StoredThread>> {
  const { all, sharing } = keysOf(thread.id);
  const others = new Map<string, Sharing | undefined>();
  for await (const [key] of values.scan(all, "", PAGE_ROWS_MAX))
    if (others.set(key, undefined).size === PAGE_ROWS_MAX) break;
  const value = others.size < PAGE_ROWS_MAX ? undefined : { ...thread, revision: thread.revision + 1 };
  for (const [key] of await values.list(`${TRANSFERS}${thread.id}/`)) others.set(key, undefined);
  return { value, others: others.set(sharing, { requests: [], received: [], forgottenBefore: thread.time + 1 }) };
}
