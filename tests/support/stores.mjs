// Loads, changes and dumps IndexedDB databases for tests.

import fs from "node:fs";

/**
 * @typedef {{ version: number, stores: Record<string, [key: (string | number)[], text: string][]> }} Content
 * The contents of a whole database. Certified records are encoded as base64url.
 */

/** The store layout version of the current release. */
export const LAYOUT = 9;

/**
 * Loads the fixture of Alice's store, which has four certified posts with bob and one pending post. Its seed is not
 * encrypted.
 * @returns {Content}
 */
export const recordedStore = () =>
  JSON.parse(fs.readFileSync(new URL(`../fixtures/store_v${LAYOUT}.json`, import.meta.url), "utf8"));

/**
 * Converts a database's contents to a list of `[table, key, value]` writes.
 * @param {Content} content
 */
export const rowsOf = ({ stores }) =>
  Object.entries(stores).flatMap(([table, all]) =>
    all.map(([key, value]) => [table, key, Buffer.from(value, table === "certified_records" ? "base64url" : "utf8")]),
  );

/**
 * Adds several pages of cursor rows, which the migration of the simulated next release deletes. The rows are invalid,
 * so the store fails to start if any of them remain.
 * @param {Content} content
 */
export function withManyCursors(content) {
  for (let number = 0; number < 200; number += 1) content.stores.transport_cursors.push([["old", number], "no cursor"]);
  return content;
}

/**
 * Removes the `tombstones` table, which the migration of the simulated next release creates.
 * @param {Content} content
 */
export function withoutTombstones(content) {
  delete content.stores.tombstones;
  return content;
}

/** Installs the IndexedDB helpers as `window.stores`. Runs as an init script in every page of a browser context. */
export function storesInPage() {
  /** @template T @param {IDBRequest<T>} request @returns {Promise<T>} */
  const answered = (request) =>
    new Promise((resolve, reject) => {
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(request.error);
    });
  /** @param {IDBTransaction} transaction @returns {Promise<void>} */
  const ended = (transaction) =>
    new Promise((resolve, reject) => {
      transaction.oncomplete = () => resolve();
      transaction.onabort = () => reject(transaction.error);
    });
  /** @param {string} text */
  const bytes = (text) => new TextEncoder().encode(text);
  /** @param {Uint8Array} value */
  const text = (value) => new TextDecoder().decode(value);
  /** @param {string} table @param {string} value */
  const stored = (table, value) =>
    table === "certified_records" ? Uint8Array.fromBase64(value, { alphabet: "base64url" }) : bytes(value);
  /** @param {string} table @param {Uint8Array} value */
  const shown = (table, value) =>
    table === "certified_records" ? value.toBase64({ alphabet: "base64url", omitPadding: true }) : text(value);
  const helpers = {
    /**
     * Opens a database, calling `upgrade` if `version` is higher than the stored version.
     * @param {string} name @param {number} [version] @param {(database: IDBDatabase) => void} [upgrade]
     */
    async open(name, version, upgrade) {
      const request = indexedDB.open(name, version);
      request.onupgradeneeded = () => upgrade?.(request.result);
      return answered(request);
    },
    /**
     * Creates a database with exactly these contents.
     * @param {string} name @param {Content} content
     */
    async load(name, { version, stores }) {
      const database = await this.open(name, version, (made) => {
        for (const store of Object.keys(stores)) made.createObjectStore(store);
      });
      const transaction = database.transaction(Object.keys(stores), "readwrite");
      for (const [store, rows] of Object.entries(stores)) {
        for (const [key, value] of rows) transaction.objectStore(store).put(stored(store, value), key);
      }
      await ended(transaction);
      database.close();
    },
    /**
     * Returns a database's contents, or `undefined` if it does not exist.
     * @param {string} name @returns {Promise<Content | undefined>}
     */
    async dump(name) {
      if (!(await indexedDB.databases()).some((database) => database.name === name)) return undefined;
      const database = await this.open(name);
      /** @type {Content["stores"]} */
      const stores = {};
      for (const store of database.objectStoreNames) {
        const of = database.transaction(store).objectStore(store);
        const [keys, values] = await Promise.all([answered(of.getAllKeys()), answered(of.getAll())]);
        stores[store] = keys.map((key, at) => [/** @type {(string | number)[]} */ (key), shown(store, values[at])]);
      }
      const { version } = database;
      database.close();
      return { version, stores };
    },
    /**
     * Returns the values in one table of an agent's store as text, including journaled changes that have not been
     * applied to the table yet.
     * @param {string} name @param {string} table @returns {Promise<string[]>}
     */
    async rows(name, table) {
      const database = await this.open(name);
      const transaction = database.transaction([table, "recent_changes"]);
      const [keys, values, changes] = await Promise.all([
        answered(transaction.objectStore(table).getAllKeys()),
        answered(transaction.objectStore(table).getAll()),
        answered(transaction.objectStore("recent_changes").get(["changes"])),
      ]);
      database.close();
      const rows = new Map(keys.map((key, at) => [JSON.stringify([table, key].flat()), shown(table, values[at])]));
      for (const [place, row] of text(changes)
        .split("\n")
        .map((line) => line.split("\t"))) {
        if (place.startsWith(`["${table}",`)) rows.set(place, row);
      }
      return [...rows.values()].filter((row) => row !== undefined);
    },
    /**
     * Corrupts a certified record by flipping one bit of its last vote. A second call restores it. Returns the row's
     * key in the format that error messages use.
     * @param {string} name @param {number} ordinal
     */
    async spoilVote(name, ordinal) {
      const database = await this.open(name);
      const transaction = database.transaction("certified_records", "readwrite");
      const records = transaction.objectStore("certified_records");
      const key = /** @type {IDBValidKey[]} */ ((await answered(records.getAllKeys()))[ordinal]);
      const row = await answered(records.get(key));
      row[row.length - 64] ^= 1;
      records.put(row, key);
      await ended(transaction);
      database.close();
      return key.join("/");
    },
    /**
     * Changes a database's rows in one transaction.
     * @param {string} name @param {string[]} stores
     * @param {(store: (name: string) => IDBObjectStore, tools: object) => unknown} change
     */
    async change(name, stores, change) {
      const database = await this.open(name);
      const transaction = database.transaction(stores, "readwrite");
      await change((store) => transaction.objectStore(store), { answered, bytes, text, stored });
      await ended(transaction);
      database.close();
    },
    /** Returns the sorted names of all databases. */
    names: async () => (await indexedDB.databases()).map((database) => database.name).sort(),
  };
  Object.assign(window, { stores: helpers });
  return helpers;
}
