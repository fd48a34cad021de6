import type { DatabaseSync } from "node:sqlite";
export interface Medium {
  /** How errors name the database. */
  readonly name: string;
  exists(): boolean;
  /** Returns a connection, and creates the database if it is missing. `isUpgrade` implies that the caller has the store's lock. */
  connect(isUpgrade: boolean): DatabaseSync;
  disconnect(sqlite: DatabaseSync): void;
  /** Changes when the database is replaced or deleted. */
  identity(): unknown;
  /** Called before a connection first writes. */
  protect(): void;
  /** Moves all commits into the main file. */
  consolidate(sqlite: DatabaseSync): void;
}
export declare function inFile(file: string): Medium;
/** A database in memory ends with its connection. So all users share one connection, which only `remove` closes. */
export declare class InMemory implements Medium {
  #private;
  readonly name = "the store in memory";
  exists(): boolean;
  connect(): DatabaseSync;
  remove(): void;
  identity(): unknown;
  disconnect(): void;
  protect(): void;
  consolidate(): void;
}
