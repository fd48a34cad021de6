// Checks every receipt in a folder. Together they can prove what one alone cannot: that an asker signed two outcomes under one key.

import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { checkFile, EXIT_BY_VERDICT, isReceipt } from "#approvals/verify";
import { markedJson } from "#client/verify";
import { Failure } from "../shared/failure.mjs";

/** @import { ReceiptReport } from "#approvals/verify" */
/** @typedef {{ file: string, report: ReceiptReport }} Entry */

/** Opens a file under its own name, which a report uses as its label. @param {string} file */
export const openBlob = async (file) => Object.assign(await fs.openAsBlob(file), { name: path.basename(file) });

/** Maps the SHA-256 of each file to its path. @param {string[]} files */
async function byHash(files) {
  const found = new Map();
  for (const file of files) {
    const hash = createHash("sha256");
    for await (const chunk of fs.createReadStream(file)) hash.update(chunk);
    found.set(hash.digest("hex"), file);
  }
  return found;
}

/** Returns the files of each set of receipts that have one server, asker and key, and do not say the same. @param {Entry[]} entries */
function conflictsIn(entries) {
  /** @type {Map<string, Entry[]>} */
  const sets = new Map();
  for (const entry of entries) {
    const { fingerprint, approval } = entry.report;
    if (approval === undefined) continue;
    const name = JSON.stringify([fingerprint, approval.asker, approval.key]);
    sets.set(name, [...(sets.get(name) ?? []), entry]);
  }
  // Compare only what the asker signed. Anybody can change a copy's timestamp, and an approver can sign again on another device.
  const unsigned = { device: undefined, deviceRegistered: undefined };
  const said = (/** @type {Entry} */ { report: { approval } }) => {
    const decisions = approval?.decisions.map((decision) => ({ ...decision, ...unsigned }));
    return JSON.stringify({ ...approval, decisions, existedBefore: undefined, warnings: undefined });
  };
  return [...sets.values()].filter((set) => new Set(set.map(said)).size > 1).map((set) => set.map(({ file }) => file));
}

/**
 * Checks the receipts in a folder and its subfolders, whatever their names. A file that a request names is compared if it is there.
 * @param {string} folder @param {string | undefined} key
 */
export async function checkFolder(folder, key) {
  const all = fs.readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  /** @type {string[]} */
  const receipts = [];
  /** @type {string[]} */
  const others = [];
  for (const file of all.map(({ parentPath, name }) => path.join(parentPath, name)).sort())
    ((await isReceipt(await openBlob(file))) ? receipts : others).push(file);
  if (receipts.length === 0) throw new Failure(`there is no receipt in ${folder}`);

  const attachments = await byHash(others);
  const unused = new Set(others);
  /** @type {Entry[]} */
  const entries = [];
  for (const file of receipts) {
    const check = async (/** @type {string[]} */ attached) =>
      /** @type {ReceiptReport} */ (
        await checkFile(await openBlob(file), { key, files: await Promise.all(attached.map(openBlob)) })
      );
    const alone = await check([]);
    // A request can name one large file hundreds of times.
    const attached = [...new Set(alone.files.flatMap(({ sha256 }) => attachments.get(sha256) ?? []))];
    for (const used of attached) unused.delete(used);
    entries.push({ file: path.relative(folder, file), report: attached.length === 0 ? alone : await check(attached) });
  }
  const skipped = [...unused].map((file) => path.relative(folder, file));
  return { receipts: entries, conflicts: conflictsIn(entries), skipped };
}

/** @typedef {Awaited<ReturnType<typeof checkFolder>>} FolderReport */

/** A folder has rejections too, so only a false receipt, a conflict or a warning changes the status. @param {FolderReport} folder */
export function folderExit({ receipts, conflicts, skipped }) {
  const reports = receipts.map(({ report }) => report);
  if (conflicts.length > 0 || reports.some(({ verdict }) => verdict === "failed")) return EXIT_BY_VERDICT.failed;
  if (reports.some(({ verdict }) => verdict === "intact")) return EXIT_BY_VERDICT.intact;
  // A receipt that was emptied or overwritten has only its name left.
  const warns =
    reports.some(({ approval }) => approval?.warnings.length) || skipped.some((file) => /\.json$/i.test(file));
  return EXIT_BY_VERDICT[warns ? "partial" : "verified"];
}

/** One row for each receipt, with tabs between its cells. Strangers chose the keys and the names, so those are quoted. @param {FolderReport} folder */
export function folderText({ receipts, conflicts, skipped }) {
  const names = (/** @type {string[]} */ files) => files.map((file) => markedJson(file)).join(", ");
  const rows = receipts.map(({ file, report: { verdict, approval, headline } }) =>
    [names([file]), verdict, approval?.decidedAt ?? "-", approval ? markedJson(approval.key) : "-", headline].join(
      "\t",
    ),
  );
  return [
    ...rows,
    ...conflicts.map((files) => `One asker signed different outcomes under one key: ${names(files)}`),
    ...(skipped.length > 0 ? [`Not checked, because they are no receipts: ${names(skipped)}`] : []),
  ].join("\n");
}
