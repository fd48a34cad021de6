import type { ObjectStorage } from "../hosts/durable_object/storage.js";

/** Returns whether one of the object's tables exists. That cannot be cached, because the app may call `deleteAll`. */
export const hasTable = (sql: ObjectStorage["sql"], name: string): boolean =>
  sql.exec("SELECT 1 FROM sqlite_master WHERE name = ?", name).toArray().length > 0;
