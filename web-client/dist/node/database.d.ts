import type { Change, Database, Decide, Lookup } from "../host/host.js";
import type { Medium } from "./medium.js";
export declare class SqliteDatabase implements Database {
  #private;
  version: number;
  tables: readonly string[];
  /** @throws {@link StoreError} */
  private constructor();
  /** See `Databases.existing`. */
  static existing(medium: Medium): SqliteDatabase | undefined;
  /** See `Databases.upgrade`. */
  static upgrade(
    medium: Medium,
    version: number,
    tables: readonly string[],
    changes: readonly Change[],
  ): SqliteDatabase;
  transact(isWrite: boolean, _tables: readonly string[], lookups: readonly Lookup[], decide: Decide): Promise<void>;
  close(): void;
}
