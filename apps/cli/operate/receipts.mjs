// Copies an agent's receipt store into a backup, and back. The agent verifies each entry that it is given.

/** @import { AgentRoute } from "../shared/agent_route.mjs" */
/** @import { Archive } from "./archive.mjs" */
import { AgentRefusal, ForeignAnswer, MissingRoute } from "../shared/agent_route.mjs";
import { Failure } from "../shared/failure.mjs";
import { progress, quoted } from "../shared/terminal.mjs";
import { Damage, receiptName } from "./archive.mjs";
import { forEachInParallel } from "./deployment.mjs";

/**
 * @typedef {{ payload: { key: string, by: string, to: string[] } }} SignedRequest
 * @typedef {{ receipt?: string, request?: SignedRequest, erased?: string, files?: { digest: string }[] }} Entry
 *   An entry of the receipt store has one of `receipt`, `request` and `erased`. In a backup, `receipt` is the checksum of its file.
 *
 * @typedef {object} ReceiptCopy What a backup has of the receipt store.
 * @property {"whole" | "absent" | "incomplete"} state It is `absent` if the deployment has no such store, or the operator left it out.
 * @property {string} [reason] Why it is incomplete.
 * @property {string[]} pages The checksums of the pages of entries, in order.
 * @property {number} entries
 * @property {number} receipts
 * @property {string[]} askers The agent's address, and those of its predecessors.
 *
 * @typedef {object} Additions What a restore has done with the entries.
 * @property {number} added
 * @property {number} known
 * @property {number} erased
 * @property {string[]} problems One sentence for each conflict, and for each entry or page that is damaged or refused.
 * @property {string} [stopped] Why the agent took no further entry.
 * @property {boolean} [isRefused] Whether the agent itself has refused, and would do so again.
 */

/** The codes with which the agent refuses one entry. Any other code would meet the next entry too. */
const ENTRY_CODES = ["invalid-file", "invalid-options", "too-large"];

/** @returns {ReceiptCopy} */
export const noReceipts = () => ({ state: "absent", pages: [], entries: 0, receipts: 0, askers: [] });

/** What an entry's request says. It is `undefined` for an erased entry, and for a receipt that is too damaged to say. */
export function requestOf(/** @type {Entry} */ { receipt, request }) {
  try {
    return /** @type {SignedRequest | undefined} */ (receipt === undefined ? request : JSON.parse(receipt).request)
      ?.payload;
  } catch {
    // Expected: a SyntaxError. A backup copies that receipt as it is, and `conclave verify` reports it.
    return undefined;
  }
}

/**
 * Copies all that the route gives. A broken agent must not prevent the backend's backup, so only a failure to write is thrown.
 * @param {AgentRoute} route @param {Archive} archive @returns {Promise<ReceiptCopy>}
 */
export async function copyReceipts(route, archive) {
  const copy = noReceipts();
  /** @type {AsyncGenerator<Entry[]>} */
  const pages = route.pages("/receipts", {}, "entries");
  for (let isFirst = true; ; isFirst = false) {
    const next = await pages.next().catch((error) => (error instanceof Failure ? error : Promise.reject(error)));
    if (next instanceof MissingRoute && isFirst) return copy;
    // A login may hide a route with receipts, so only the operator can leave them out.
    if (next instanceof ForeignAnswer && isFirst)
      return { ...copy, state: "incomplete", reason: `${next.message}. If it has no agent, use --backend-only` };
    if (next instanceof Failure) return { ...copy, state: "incomplete", reason: next.message };
    if (next.done) return { ...copy, state: "whole" };

    const entries = next.value;
    const ended = entries.filter(({ receipt }) => receipt !== undefined);
    copy.askers = [...new Set([...copy.askers, ...entries.flatMap((entry) => requestOf(entry)?.by ?? [])])];
    await forEachInParallel(ended, async (entry) => {
      entry.receipt = await archive.writeReceipt(String(entry.receipt));
    });
    copy.pages.push(await archive.writeEntries(entries));
    copy.entries += entries.length;
    copy.receipts += ended.length;
    progress(`Receipts copied: ${copy.receipts.toLocaleString("en")}`);
  }
}

/** Throws for the first file that is missing or changed. @param {Archive} archive @param {ReceiptCopy} copy */
export async function checkReceipts(archive, copy) {
  const count = counter("Checked", copy);
  for (const page of copy.pages) {
    await forEachInParallel(await archive.readEntries(page), async ({ receipt }) => {
      if (receipt !== undefined) await archive.readReceipt(receipt);
      count();
    });
  }
}

/**
 * Stops or resumes the agent's new requests. Without its receipts, it would take a used key for a free one. Resolves with a warning if that fails.
 * @param {AgentRoute} route @param {boolean} isRestoring @returns {Promise<string[]>}
 */
export async function setRestoring(route, isRestoring) {
  try {
    await route.post("/restoring", { isRestoring }, "isRestoring");
    return [];
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // No agent with approvals is there, which the calls for the entries report.
    if (error instanceof MissingRoute) return [];
    const risk = isRestoring ? "could ask again under a used key" : "may still refuse new requests";
    return [`the agent ${risk}, because ${error.message}`];
  }
}

/**
 * Gives the agent each entry. A bad entry or page does not stop the others.
 * @param {AgentRoute} route @param {Archive} archive @param {ReceiptCopy} copy
 * @param {(entry: Entry) => Promise<unknown>} onErased Called for each entry that the agent has erased since the backup.
 * @returns {Promise<Additions>}
 */
export async function addReceipts(route, archive, copy, onErased) {
  /** @type {Additions} */
  const done = { added: 0, known: 0, erased: 0, problems: [] };
  const count = counter("Restored", copy);
  const noteProblem = (/** @type {unknown} */ error) => {
    if (!(error instanceof Damage)) throw error;
    done.problems.push(error.message);
  };
  const isHash = (/** @type {Entry} */ entry) => entry.erased !== undefined;
  const add = async (/** @type {Entry} */ entry) => {
    const result = await addEntry(route, archive, entry).catch(noteProblem);
    if (result === "erased") await onErased(entry);
    if (result) done[result] += 1;
    count();
  };
  try {
    for (const page of copy.pages) {
      const entries = (await archive.readEntries(page).catch(noteProblem)) ?? [];
      // A successor may have used an erased key again. Its hash must not overtake that receipt.
      await forEachInParallel(
        entries.filter((entry) => !isHash(entry)),
        add,
      );
      await forEachInParallel(entries.filter(isHash), add);
    }
    return done;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return { ...done, stopped: error.message, isRefused: error instanceof AgentRefusal };
  }
}

/**
 * Throws {@link Damage} if the entry is at fault.
 * @param {AgentRoute} route @param {Archive} archive @param {Entry} entry @returns {Promise<"added" | "known" | "erased">}
 */
async function addEntry(route, archive, entry) {
  const receipt = entry.receipt && (await archive.readReceipt(entry.receipt));
  const { key, result } = await route.post("/receipts", { ...entry, receipt }, "result").catch((error) => {
    const isEntrys = error instanceof AgentRefusal && ENTRY_CODES.includes(error.code);
    throw isEntrys ? new Damage(`${labelOf(entry)} is refused: ${error.message}`) : error;
  });
  if (result !== "conflict") return result;
  throw new Damage(`${labelOf(entry)} conflicts with the agent's own entry for the key ${quoted(key)}, which stays`);
}

/** Lets the operator find an entry of a backup. */
function labelOf(/** @type {Entry} */ { receipt, request }) {
  if (receipt !== undefined) return receiptName(receipt);
  return request ? `the request ${quoted(request.payload?.key)}` : "an erased key";
}

/** Returns a function that counts one more entry in the progress line. @param {string} verb @param {ReceiptCopy} copy */
function counter(verb, { entries }) {
  let count = 0;
  return () => progress(`${verb} ${(count += 1)} of ${entries} entries of the receipt store`);
}
