/**
 * Persists the push state of `recipient.ts`, which an agent must remember across restarts because the backend has no
 * call for listing subscriptions. There is one row for the target, and one per topic with the *round* (a generation
 * counter) in which it was subscribed to. The rows live in the agent's store, so they are moved and deleted with it.
 */
import { encodeUtf8, rowText } from "../key_value_row_store.js";
import type { SubscriptionShortage } from "../../rules/object/push_subscription_priority.js";
import type { RowChange, Database, TableRow } from "../../hosts/host.js";
import { rowAt, rowsAfter } from "../../hosts/row_lookups.js";
import { readRows } from "../../hosts/row_access.js";
import type { RecipientDependencies } from "./recipient.js";
import type { TopicGenerations } from "./rules/topic_listing.js";

/** The table that holds the store's own named values; see `src/store/mod.rs`. */
const TABLE = "local";
const RECIPIENT = ["push"];
const SHORTAGE = ["push-shortage"];
const SCOPE = "push-topic";
const PAGE_ROWS = 1_000;

/** A string that sorts after every base64url string. */
const AFTER_ALL = "~";

const parseGenerations = (rows: readonly TableRow[]): TopicGenerations =>
  new Map(rows.map((row) => [String(row[0][1]), Number(rowText(row))]));

export class PushRowStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns the recipient's stored row as JSON, or `undefined` if push has never been enabled. */
  async recipient(): Promise<string | undefined> {
    const [row] = await readRows(this.#database, rowAt(TABLE, RECIPIENT));
    return row && rowText(row);
  }

  readonly store: RecipientDependencies["store"] = (row, rounds) =>
    this.#database.transact(true, [TABLE], [], () => [
      [TABLE, RECIPIENT, encodeUtf8(row)],
      ...rounds.map(
        ([topic, round]): RowChange => [TABLE, [SCOPE, topic], round === undefined ? round : encodeUtf8(`${round}`)],
      ),
    ]);

  readonly rounds: RecipientDependencies["readGenerations"] = async (topics) => {
    let rows: TableRow[] = [];
    const lookups = topics.map((topic) => rowAt(TABLE, [SCOPE, topic]));
    if (topics.length > 0)
      await this.#database.transact(false, [TABLE], lookups, (found) => void (rows = found.flat()));
    return parseGenerations(rows);
  };

  /** Returns the last warning given to the app that the deployment's limit left some topics without a subscription. */
  async reportedShortage(): Promise<SubscriptionShortage | undefined> {
    const [row] = await readRows(this.#database, rowAt(TABLE, SHORTAGE));
    return row && JSON.parse(rowText(row));
  }

  storeReportedShortage(shortage: SubscriptionShortage): Promise<void> {
    return this.#database.transact(true, [TABLE], [], () => [[TABLE, SHORTAGE, encodeUtf8(JSON.stringify(shortage))]]);
  }

  /** Returns up to `count` stored subscriptions that follow `topic` in key order, wrapping around at the end. */
  async subscriptionsAfter(topic: string, count: number): Promise<TopicGenerations> {
    const read = (after: string, end: string, limit: number) =>
      readRows(this.#database, rowsAfter(TABLE, [SCOPE, after], limit, [SCOPE, end]));
    const rows = await read(topic, AFTER_ALL, count);
    return parseGenerations(rows.length < count ? [...rows, ...(await read("", topic, count - rows.length))] : rows);
  }

  /**
   * Returns the stored subscriptions from the topic `after` (exclusive) to `last` (inclusive). By default, returns all
   * of them.
   */
  async subscriptionsBetween(after = "", last = AFTER_ALL): Promise<TopicGenerations> {
    const rows: TableRow[] = [];
    for (;;) {
      const from = rows.at(-1)?.[0] ?? [SCOPE, after];
      const page = await readRows(this.#database, rowsAfter(TABLE, from, PAGE_ROWS, [SCOPE, last, 0]));
      rows.push(...page);
      if (page.length < PAGE_ROWS) return parseGenerations(rows);
    }
  }
}
