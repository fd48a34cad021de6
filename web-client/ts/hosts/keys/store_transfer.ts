/**
 * Moves an agent to another device: `packStore` copies its store into a file, and `unpackStore` creates a store from
 * that file.
 *
 * Two copies of an agent must never both sign, so the running endpoint first marks its store as moved, after which the
 * store never opens again. Only a marked store can be packed, and packing does not modify it. The file therefore always
 * includes the agent's last signature, and can be recreated if it is lost.
 */
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import { isArrayBuffer, isBlob } from "../../rules/util/type_guards.js";
import type { StorageHost } from "../host.js";
import { backupDatabase } from "../store_databases.js";
import { decryptTransferFile, encryptTransferFile } from "./transfer_file.js";
import { createDatabase, type TableChunk, readPages, readValues } from "./database_copy.js";

/**
 * The minimum passphrase length. Short passphrases are rejected because anyone who steals the file can try guesses
 * offline.
 */
const PASSPHRASE_LENGTH_MIN = 12;

/**
 * How long to wait for the store's lock. After a move, each open tab briefly takes the lock in turn and discovers that
 * the store is marked as moved.
 */
const LOCK_WAIT_MS = 10_000;

/** The table that holds the store's own named values, its *local values*; see `src/store/mod.rs`. */
const LOCAL_TABLE = "local";

/**
 * The names of the local values that moving an agent reads:
 *
 * - `agent`: an {@link AgentRow}, as JSON;
 * - `own-card`: the agent card, present once the agent is registered;
 * - `store`: the store's id, which is preserved by a move;
 * - `moved`: the marker of a moved store, which contains the deployment's address;
 * - `arrivals`: the number of times the agent has *arrived* (been unpacked from a file), which distinguishes a newer
 *   file from an older one.
 */
const LOCAL_NAMES = ["agent", "own-card", "store", "moved", "arrivals"] as const;
type LocalTableValues = Partial<Record<(typeof LOCAL_NAMES)[number], string>>;

/** An agent's stored name and key seed. Mirrors `AgentRow` in `src/endpoint/identity.rs`. */
interface AgentRow {
  readonly agent_name: string;
  readonly seed: string;
}

/** The decrypted contents of a moved agent's file. */
export interface TransferredAgent {
  readonly url: string;
  /** The agent's name and its unwrapped (plaintext) key seed. */
  readonly agent: AgentRow;
  readonly locals: LocalTableValues;
  readonly pages: readonly TableChunk[];
}

/**
 * Checks that `passphrase` is a string of at least the minimum length.
 *
 * @throws {@link ConclaveError} `invalid-options`
 */
export function checkPassphrase(passphrase: string): void {
  if (typeof passphrase !== "string" || passphrase.length < PASSPHRASE_LENGTH_MIN) {
    throw invalidOptionsError(`the passphrase must be at least ${PASSPHRASE_LENGTH_MIN} characters long`);
  }
}

/** Exports a store that has been marked as moved to a file encrypted with `passphrase`. */
export function packStore(host: StorageHost, store: string, passphrase: string): Promise<Blob> {
  const checkTransferredOut = (existing: LocalTableValues | undefined): void => {
    if (existing?.moved === undefined)
      throw new ConclaveError("not-found", "this store does not contain a moved agent");
  };
  return withCheckedStoreLock(host, store, checkTransferredOut, async () => {
    const agent = parseAgent((await readLocalValues(host, store)) ?? {});
    const seed = agent && (await host.vault(store).unwrap(agent.seed));
    if (seed === undefined) throw new ConclaveError("agent-lost", "the agent's key cannot be decrypted");
    return encryptTransferFile(passphrase, async (write) => {
      await write(localValuesToChunk({ agent: JSON.stringify({ ...agent, seed }) }));
      await readPages(host, store, (page) => write(withoutLocalValues(page, "agent")));
    });
  });
}

/** Decrypts and parses a moved agent's file, without writing to any store. */
export async function readTransferFile(file: Blob | BufferSource, passphrase: string): Promise<TransferredAgent> {
  if (!(isBlob(file) || isArrayBuffer(file) || ArrayBuffer.isView(file)) || typeof passphrase !== "string") {
    throw invalidOptionsError("pass the file as a Blob or as bytes, and the passphrase as a string");
  }
  const pages = await decryptTransferFile(isBlob(file) ? file : new Blob([file]), passphrase);
  const localPages = pages.filter(({ table }) => table === LOCAL_TABLE);
  const rows = new Map(localPages.flatMap(({ keys, values }) => keys.map((key, index) => [key.join(), values[index]])));
  const locals = decodeLocalValues(LOCAL_NAMES.map((name) => rows.get(name)));
  const agent = parseAgent(locals);
  if (agent === undefined || locals.moved === undefined)
    throw new ConclaveError("invalid-file", "the file does not contain a moved agent");
  return { url: locals.moved, agent, locals, pages };
}

/**
 * Creates a store from a moved agent's file. After a failure or a crash, either the store is complete or the call can
 * be retried.
 */
export function unpackStore(host: StorageHost, store: string, moved: TransferredAgent): Promise<void> {
  return withCheckedStoreLock(
    host,
    store,
    (existing) => existing && checkReplaceable(existing, moved),
    async () => {
      const agent = JSON.stringify({ ...moved.agent, seed: await host.vault(store).wrap(moved.agent.seed) });
      const pages = moved.pages.map((page) => withoutLocalValues(page, "agent", "moved", "arrivals"));
      await host.remove(backupDatabase(store));
      await host.remove(store);
      await createDatabase(host, store, [
        ...pages,
        localValuesToChunk({ agent, arrivals: String(transferCount(moved.locals) + 1) }),
      ]);
    },
  );
}

/** Throws unless the moved agent is allowed to overwrite the existing store. */
function checkReplaceable(existing: LocalTableValues, { locals, agent }: TransferredAgent): void {
  if (existing.store === undefined) throw new ConclaveError("wrong-store", "another database has this name");
  if (existing.store === locals.store) {
    // The agent is returning to a store that it moved out of earlier.
    if (existing.moved !== undefined && transferCount(locals) > transferCount(existing)) return;
    if (transferCount(locals) < transferCount(existing))
      throw new ConclaveError("already-exists", "this file was already used");
    throw new ConclaveError("wrong-store", "this file was exported from this store: import it into a different one");
  }
  // Opening the agent on this device before importing its file fails with `name-taken` and leaves behind a store whose
  // key was never registered. That store is safe to replace.
  const isUnused =
    existing["own-card"] === undefined && (parseAgent(existing) ?? agent).agent_name === agent.agent_name;
  if (!isUnused) throw new ConclaveError("wrong-store", "this store belongs to another agent");
}

/**
 * Runs `action` while holding the store's lock, unless `check` throws. `check` receives the store's local values, or
 * `undefined` if the store does not exist.
 */
async function withCheckedStoreLock<T>(
  host: StorageHost,
  store: string,
  check: (existing: LocalTableValues | undefined) => void,
  action: () => Promise<T>,
): Promise<T> {
  // Check before waiting for the lock as well: an open endpoint would keep holding it, and `store-locked` would mask
  // the real problem.
  check(await readLocalValues(host, store));
  return host.withLock(store, () => readLocalValues(host, store).then(check).then(action), LOCK_WAIT_MS);
}

async function readLocalValues(host: StorageHost, store: string): Promise<LocalTableValues | undefined> {
  const values = await readValues(
    host,
    store,
    LOCAL_TABLE,
    LOCAL_NAMES.map((name) => [name]),
  );
  return values && decodeLocalValues(values);
}

/** Decodes raw local values, given in the order of {@link LOCAL_NAMES}. */
function decodeLocalValues(values: readonly (Uint8Array | undefined)[]): LocalTableValues {
  return Object.fromEntries(
    LOCAL_NAMES.map((name, index) => [name, values[index] && new TextDecoder().decode(values[index])]),
  );
}

function parseAgent({ agent = "" }: LocalTableValues): AgentRow | undefined {
  try {
    const row = JSON.parse(agent) as AgentRow;
    // Validate the agent's name because it becomes part of a database name, where a space could select another store's
    // key database or backup.
    return row.agent_name.match(/^[a-z0-9-]+$/) && typeof row.seed === "string" ? row : undefined;
  } catch {
    // Expected: parsing a malformed row throws a SyntaxError or TypeError. The caller reports the failure.
    return undefined;
  }
}

function transferCount(locals: LocalTableValues): number {
  return Number(locals.arrivals ?? 0);
}

function localValuesToChunk(locals: LocalTableValues): TableChunk {
  const values = Object.values(locals).map((text) => new TextEncoder().encode(text));
  return { table: LOCAL_TABLE, keys: Object.keys(locals).map((name) => [name]), values };
}

function withoutLocalValues({ table, keys, values }: TableChunk, ...names: (keyof LocalTableValues)[]): TableChunk {
  const isKept = (_: unknown, index: number): boolean =>
    table !== LOCAL_TABLE || !names.some((name) => keys[index]?.join() === name);
  return { table, keys: keys.filter(isKept), values: values.filter(isKept) };
}
