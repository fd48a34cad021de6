/**
 * An agent can move to another device, but two copies of it must never both sign. This copies a moved store into a file (`packStore`),
 * and creates a store from such a file (`unpackStore`).
 *
 * The running endpoint first marks its store as moved, and a marked store never opens again. Only a marked store is packed,
 * and packing changes nothing. So a file always has the agent's last signature, and a lost file can be made again.
 */
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import { isArrayBuffer, isBlob } from "../../rules/util/kinds.js";
import type { Host } from "../host.js";
import { openFile, sealFile } from "./move_file.js";
import { createDatabase, type TableChunk, readPages, readValues } from "./tables.js";

/** A thief of the file can test passphrases offline, so short ones are refused. */
const PASSPHRASE_LENGTH_MIN = 12;

/** How long to wait for the store's lock. After a move, each tab takes the lock once and finds the mark. */
const LOCK_WAIT_MS = 10_000;

/** The table of the store's own named values; see `src/store/mod.rs`. */
const LOCAL = "local";

/**
 * The local values that a move reads:
 *
 * - `agent`: an {@link AgentRow}, as JSON;
 * - `own-card`: exists once the agent is registered;
 * - `store`: the store's id, which moves with it;
 * - `moved`: the mark, which contains the deployment's address;
 * - `arrivals`: how often the agent has *arrived*, that is, was unpacked from a file. It tells a newer file from an older one.
 */
const LOCAL_NAMES = ["agent", "own-card", "store", "moved", "arrivals"] as const;
type Locals = Partial<Record<(typeof LOCAL_NAMES)[number], string>>;

/** `AgentRow` in `src/endpoint/identity.rs`. */
interface AgentRow {
  readonly agent_name: string;
  readonly seed: string;
}

/** The content of a file. */
export interface MovedAgent {
  readonly url: string;
  /** With the seed unwrapped. */
  readonly agent: AgentRow;
  readonly locals: Locals;
  readonly pages: readonly TableChunk[];
}

/** @throws {@link ConclaveError} `invalid-options` */
export function checkPassphrase(passphrase: string): void {
  if (typeof passphrase !== "string" || passphrase.length < PASSPHRASE_LENGTH_MIN) {
    throw invalidOptions(`the passphrase must have at least ${PASSPHRASE_LENGTH_MIN} characters`);
  }
}

/** Returns the file of a store that is marked as moved. */
export function packStore(host: Host, store: string, passphrase: string): Promise<Blob> {
  const checkMoved = (existing: Locals | undefined): void => {
    if (existing?.moved === undefined) throw new ConclaveError("not-found", "this store has no moved agent");
  };
  return whileLocked(host, store, checkMoved, async () => {
    const agent = parseAgent((await findLocals(host, store)) ?? {});
    const seed = agent && (await host.vault(store).unwrap(agent.seed));
    if (seed === undefined) throw new ConclaveError("agent-lost", "the agent's key cannot be decrypted");
    return sealFile(passphrase, async (write) => {
      await write(localPage({ agent: JSON.stringify({ ...agent, seed }) }));
      await readPages(host, store, (page) => write(withoutLocal(page, "agent")));
    });
  });
}

/** Decrypts a file. Writes nothing. */
export async function readMovedAgent(file: Blob | BufferSource, passphrase: string): Promise<MovedAgent> {
  if (!(isBlob(file) || isArrayBuffer(file) || ArrayBuffer.isView(file)) || typeof passphrase !== "string") {
    throw invalidOptions("pass the file as a Blob or as bytes, and the passphrase as a string");
  }
  const pages = await openFile(isBlob(file) ? file : new Blob([file]), passphrase);
  const localPages = pages.filter(({ table }) => table === LOCAL);
  const rows = new Map(localPages.flatMap(({ keys, values }) => keys.map((key, index) => [key.join(), values[index]])));
  const locals = toLocals(LOCAL_NAMES.map((name) => rows.get(name)));
  const agent = parseAgent(locals);
  if (agent === undefined || locals.moved === undefined)
    throw new ConclaveError("invalid-file", "the file has no moved agent");
  return { url: locals.moved, agent, locals, pages };
}

/** Creates the store of an arriving agent. After a failure or a crash, the store is complete or the call can be repeated. */
export function unpackStore(host: Host, store: string, moved: MovedAgent): Promise<void> {
  return whileLocked(
    host,
    store,
    (existing) => existing && checkReplaceable(existing, moved),
    async () => {
      const agent = JSON.stringify({ ...moved.agent, seed: await host.vault(store).wrap(moved.agent.seed) });
      const pages = moved.pages.map((page) => withoutLocal(page, "agent", "moved", "arrivals"));
      await host.remove(`${store} backup`);
      await host.remove(store);
      await createDatabase(host, store, [...pages, localPage({ agent, arrivals: String(arrivals(moved.locals) + 1) })]);
    },
  );
}

/** Throws unless the arriving agent may replace the existing store. */
function checkReplaceable(existing: Locals, { locals, agent }: MovedAgent): void {
  if (existing.store === undefined) throw new ConclaveError("wrong-store", "another database has this name");
  if (existing.store === locals.store) {
    // The agent comes back to a store that it left earlier.
    if (existing.moved !== undefined && arrivals(locals) > arrivals(existing)) return;
    if (arrivals(locals) < arrivals(existing)) throw new ConclaveError("already-exists", "this file was already used");
    throw new ConclaveError("wrong-store", "this file was made from this store: the agent must arrive in another one");
  }
  // Opening the name before the arrival fails with `name-taken`, and leaves a store whose key was never registered.
  const isUnused =
    existing["own-card"] === undefined && (parseAgent(existing) ?? agent).agent_name === agent.agent_name;
  if (!isUnused) throw new ConclaveError("wrong-store", "this store belongs to another agent");
}

/** Runs `action` with the store's lock held, unless `check` throws. `check` gets `undefined` if there is no store. */
async function whileLocked<T>(
  host: Host,
  store: string,
  check: (existing: Locals | undefined) => void,
  action: () => Promise<T>,
): Promise<T> {
  // Also check before waiting: an open endpoint keeps the lock, and `store-locked` would hide the real problem.
  check(await findLocals(host, store));
  return host.withLock(store, () => findLocals(host, store).then(check).then(action), LOCK_WAIT_MS);
}

async function findLocals(host: Host, store: string): Promise<Locals | undefined> {
  const values = await readValues(
    host,
    store,
    LOCAL,
    LOCAL_NAMES.map((name) => [name]),
  );
  return values && toLocals(values);
}

/** `values` are in the order of {@link LOCAL_NAMES}. */
function toLocals(values: readonly (Uint8Array | undefined)[]): Locals {
  return Object.fromEntries(
    LOCAL_NAMES.map((name, index) => [name, values[index] && new TextDecoder().decode(values[index])]),
  );
}

function parseAgent({ agent = "" }: Locals): AgentRow | undefined {
  try {
    const row = JSON.parse(agent) as AgentRow;
    // The name becomes part of a database's name, where a space would select the key or the backup of another store.
    return row.agent_name.match(/^[a-z0-9-]+$/) && typeof row.seed === "string" ? row : undefined;
  } catch {
    // Expected: a SyntaxError or TypeError for a malformed row, which the caller reports.
    return undefined;
  }
}

function arrivals(locals: Locals): number {
  return Number(locals.arrivals ?? 0);
}

function localPage(locals: Locals): TableChunk {
  const values = Object.values(locals).map((text) => new TextEncoder().encode(text));
  return { table: LOCAL, keys: Object.keys(locals).map((name) => [name]), values };
}

function withoutLocal({ table, keys, values }: TableChunk, ...names: (keyof Locals)[]): TableChunk {
  const isKept = (_: unknown, index: number): boolean =>
    table !== LOCAL || !names.some((name) => keys[index]?.join() === name);
  return { table, keys: keys.filter(isKept), values: values.filter(isKept) };
}
