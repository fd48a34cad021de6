import type { Change, Database, Decide, Lookup } from "../host/host.js";
import type { ObjectStorage } from "./storage.js";
/** An object cannot set SQLite's `user_version`, so this is stored as a value. */
type Layout = Pick<Database, "version" | "tables">;
export declare class ObjectDatabase implements Database {
  #private;
  readonly version: number;
  readonly tables: readonly string[];
  private constructor();
  /** See `Databases.existing`. */
  static existing(storage: ObjectStorage, name: string): ObjectDatabase | undefined;
  /** See `Databases.upgrade`. */
  static upgrade(storage: ObjectStorage, name: string, wanted: Layout, changes: readonly Change[]): ObjectDatabase;
  transact(_isWrite: boolean, _tables: readonly string[], lookups: readonly Lookup[], decide: Decide): Promise<void>;
  /** Deletes the database. */
  remove(): void;
  close(): void;
}
export {};
