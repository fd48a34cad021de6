/**
 * Implements `Values`, a JSON key-value store for the small amounts of state that an app and this package keep with the
 * agent, such as how far a user has read. The actual reads and writes are done by the *store owner* (the tab that runs
 * the engine), in `owner/key_value_row_store.ts`.
 */
import { ConclaveError, invalidOptionsError } from "../rules/errors.js";
import { checkWellFormed } from "../rules/util/unicode.js";
import { PAGE_ROWS_MAX, type ValueEntry, type ValueJson, type WriteCondition } from "../owner/key_value_row_store.js";
import type { EngineCaller } from "../owner/local_endpoint.js";

export const VALUE_LENGTH_MAX = 131_072;
/**
 * The maximum number of compare-and-swap attempts for one update. An attempt fails only if another writer has
 * succeeded.
 */
const ATTEMPTS_MAX = 1_000;

/**
 * A key-value store for JSON values, kept in the agent's store. All tabs see the same values, and no other agent can
 * see them. A write is on disk by the time it resolves. Values move with the agent, and `Endpoint.deleteStore` deletes
 * them.
 *
 * Keys are 1 to 1,024 characters long, and a value's JSON is limited to 131,072 characters. The values can total up to
 * 256 MiB or, in an `AgentObject`, grow until the object's storage reaches 9 GB. Keys that start with `conversations/`,
 * `users/` or `notifications/` are used by this package.
 *
 * Every method throws {@link ConclaveError} if the store fails, a key or value is invalid, or the endpoint is closed.
 */
export interface Values {
  /** Returns the value stored under `key`, or `undefined` if there is none. The value is not checked to be a `T`. */
  get<T = unknown>(key: string): Promise<T | undefined>;
  /** Stores a value, serialised with `JSON.stringify`, replacing any existing value. */
  put(key: string, value: unknown): Promise<void>;
  /** Deletes the value stored under `key`, if there is one. */
  delete(key: string): Promise<void>;
  /**
   * Atomically stores `value` unless the key already has a value. Resolves with whichever value the key ends up with.
   */
  putIfAbsent<T>(key: string, value: T): Promise<T>;
  /**
   * Atomically replaces a value with the result of `change`, and resolves with that result. `undefined` means no value.
   * `change` is called again if another writer got there first. If the tab that owns the store dies or reopens the
   * store during the write, `change` may even be called with its own earlier result.
   */
  update<T>(key: string, change: (current: T | undefined) => T | undefined): Promise<T | undefined>;
  /** Returns the entries whose keys start with `prefix`, in key order. */
  list<T = unknown>(prefix: string): Promise<[key: string, value: T][]>;
  /**
   * Like `list`, but yields the entries one by one and keeps only one page of them in memory.
   *
   * @internal
   */
  scan<T>(prefix: string): AsyncGenerator<[key: string, value: T], void>;
  /**
   * Like `update`, but skips the initial read. `known` is the value that the caller has already read.
   *
   * @internal
   */
  updateFromKnown<T>(key: string, known: T | undefined, change: (current: T | undefined) => T): Promise<T | undefined>;
  /**
   * Like `update`, but also replaces the old value's index entries with the new value's in the same commit. `entriesOf`
   * returns the keys and values of a value's index entries. Nothing else may write to those keys, and changes to them
   * are not reported.
   *
   * @internal
   */
  updateIndexed<T>(
    key: string,
    change: (current: T | undefined) => T | undefined,
    entriesOf: (value: T) => ReadonlyMap<string, string>,
  ): Promise<T | undefined>;
}

const parse = <T>(json: ValueJson): T => (json ? JSON.parse(json) : undefined) as T;

function validateKey(key: unknown): string {
  // U+0000 is not allowed, because a zero byte terminates each part of a key in SQLite.
  if (typeof key !== "string" || !/^[^\0]{1,1024}$/u.test(key))
    throw invalidOptionsError("a value's key must be a string of 1 to 1,024 characters, without U+0000");
  checkWellFormed(key, "a value's key");
  return key;
}

function serializeValue(value: unknown): string {
  const json: string | undefined = JSON.stringify(value);
  if (json !== undefined && json.length <= VALUE_LENGTH_MAX) return json;
  throw invalidOptionsError(`a value must serialise to at most ${VALUE_LENGTH_MAX} characters of JSON`);
}

const jsonOrNull = (value: unknown): ValueJson => (value === undefined ? null : serializeValue(value));

const ALWAYS: WriteCondition = { kind: "always" };
const equalsCondition = (json: ValueJson): WriteCondition => ({ kind: "equals", json });

type IndexEntries = ReadonlyMap<string, string>;

const NO_ENTRIES: IndexEntries = /* @__PURE__ */ new Map();

/** Returns the writes that turn the index entries `before` into `after`. */
function diffIndexEntries(before: IndexEntries, after: IndexEntries): ValueEntry[] {
  const keys = [...new Set([...before.keys(), ...after.keys()])];
  return keys
    .filter((key) => before.get(key) !== after.get(key))
    .map((key) => ({ key: validateKey(key), json: jsonOrNull(after.get(key)) }));
}

/**
 * Creates the `Values` of an endpoint. If `isExempt` is set, writes are never rejected for exceeding the quota.
 *
 * @internal
 */
export function createValues(client: EngineCaller, isExempt = false): Values {
  const read = async (key: string) => client.call("readValue", [validateKey(key)]);
  const write = async (key: string, json: ValueJson, condition: WriteCondition, indexEntries: ValueEntry[] = []) =>
    client.call("writeValue", [validateKey(key), json, { condition, indexEntries, isExempt }]);
  async function update<T>(
    key: string,
    current: ValueJson,
    change: (current?: T) => T | undefined,
    entriesOf: (value: T) => IndexEntries = () => NO_ENTRIES,
  ) {
    const indexEntries = (value: T | undefined): IndexEntries => (value === undefined ? NO_ENTRIES : entriesOf(value));
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const stored = parse<T | undefined>(current);
      // Compute the old entries first, because `change` may modify its argument.
      const entries = indexEntries(stored);
      const value = change(stored);
      const wanted = jsonOrNull(value);
      if (wanted === current) return value;
      const { before } = await write(
        key,
        wanted,
        equalsCondition(current),
        diffIndexEntries(entries, indexEntries(value)),
      );
      if (before === current) return value;
      current = before;
    }
    throw new ConclaveError("persistence-failed", "other writers keep changing this value", { retryable: true });
  }
  const values: Values = {
    get: async (key) => parse(await read(key)),
    put: async (key, value) => {
      await write(key, serializeValue(value), ALWAYS);
    },
    delete: async (key) => {
      await write(key, null, ALWAYS);
    },
    putIfAbsent: async (key, value) => parse((await write(key, serializeValue(value), equalsCondition(null))).after),
    update: async (key, change) => update(key, await read(key), change),
    updateFromKnown: (key, known, change) => update(key, jsonOrNull(known), change),
    updateIndexed: async (key, change, entriesOf) => update(key, await read(key), change, entriesOf),

    async *scan<T>(prefix: string) {
      for (let after: string | null = null; ; ) {
        const page: ValueEntry<string>[] = await client.call("listValues", [
          prefix === "" ? "" : validateKey(prefix),
          after,
        ]);
        for (const { key, json } of page) yield [(after = key), parse<T>(json)];
        if (page.length < PAGE_ROWS_MAX) return;
      }
    },

    async list<T>(prefix: string) {
      const all: [string, T][] = [];
      for await (const entry of values.scan<T>(prefix)) all.push(entry);
      return all;
    },
  };
  return values;
}
