// Decides whether a restore keeps the deployment's Registry or replaces it with the backup's. Replacing it undoes every
// revocation since the backup, so that happens by default only if there is nothing to keep. It can also discard the
// sealing secret, without which signed-out users cannot open their histories.

/** @import { BackupArchive, Manifest } from "./backup_archive.mjs" */
/** @import { Status } from "./deployment_client.mjs" */
/** @import { RestorePageSender } from "./restore_page_sender.mjs" */
import { Failure, errorMessage } from "../shared/failure.mjs";
import { quoteUntrusted } from "../shared/terminal.mjs";
import { readPages } from "./backup.mjs";
import { REGISTRY_LOST_MESSAGE } from "./deployment_client.mjs";

export const REGISTRY_KEPT =
  "The Registry was kept, so its retirements and suspensions still apply, and erased topics and files were deleted again.\n" +
  "If an earlier restore replaced the Registry, you must still repeat the revocations since that backup.";

const REPLACE_OPTION =
  "--replace-registry  to use the backup's Registry, and lose the registrations and revocations that only the current one has";
const KEEP_OPTION = "--keep-registry     to use the current Registry, and lose those that only the backup has";

const SEALED_HISTORIES =
  "Every history that a user has sealed with it, by signing out, then stays locked unless you restore a backup that has that secret.";

/**
 * @typedef {{ missing: number, isEmpty: boolean, hasSameSecret: boolean | null, hasKeyUnknownToSecret: boolean }}
 *   PageComparison How the Registry compares with one page of the backup. The fields are documented in
 *   crates/registry/src/backup_comparison.rs.
 *
 * @typedef {(
 *   | { state: "lost" | "restoring" }
 *   | { state: "failed", error: string }
 *   | { state: "compared", pages: PageComparison[], hasSameKey: boolean }
 * )} Comparison How the Registry compares with the whole backup, or why it cannot be compared.
 *
 * @typedef {{ keepRegistry: boolean, secretWarning?: string }} RegistryPlan `secretWarning` is set if the restore
 *   discards the Registry's sealing secret, or may do so.
 */

/**
 * Compares the Registry with the backup's. Changes nothing.
 * @param {Status} status @param {BackupArchive} archive @param {Manifest} manifest @param {RestorePageSender} sender
 * @returns {Promise<Comparison>}
 */
export async function compareRegistry(status, archive, manifest, sender) {
  const { state, error } = status.objects.find(({ name }) => name === "registry") ?? {};
  // An interrupted restore has already begun to replace it.
  if (state === "restoring") return { state };
  if (error) return error.includes(REGISTRY_LOST_MESSAGE) ? { state: "lost" } : { state: "failed", error };
  /** @type {PageComparison[]} */
  const pages = [];
  try {
    await readPages(archive, { ...manifest, objects: ["registry"] }, "Compared", async (_object, sha256, page) => {
      pages.push(await sender.compareRegistry(sha256, page));
    });
  } catch (thrown) {
    // A damaged Registry can open and still fail here, and --replace-registry must be able to repair it.
    return { state: "failed", error: errorMessage(thrown) };
  }
  return { state: "compared", pages, hasSameKey: status.registry?.firstKey === manifest.registry?.firstKey };
}

/**
 * Decides what to do with the Registry, unless the operator has passed --keep-registry. Throws if only the operator can
 * decide.
 * @param {Comparison} comparison @param {{ replaceRegistry: boolean }} options
 * @returns {RegistryPlan}
 */
export function planRegistry(comparison, { replaceRegistry }) {
  if (!replaceRegistry && shouldKeepRegistry(comparison)) return { keepRegistry: true };
  return { keepRegistry: false, secretWarning: secretWarning(comparison) };
}

function shouldKeepRegistry(/** @type {Comparison} */ comparison) {
  if (comparison.state === "failed") {
    throw undecided(`the Registry cannot be compared with the backup: ${quoteUntrusted(comparison.error)}`);
  }
  if (comparison.state !== "compared") return false;
  const { pages, hasSameKey } = comparison;
  const missing = pages.reduce((sum, page) => sum + page.missing, 0);
  const hasOtherSecret = pages.some(({ hasSameSecret }) => hasSameSecret === false);
  if (missing === 0 && !hasOtherSecret) return true;
  if (pages.every(({ isEmpty }) => isEmpty)) return false;
  if (!hasSameKey) {
    throw undecided(
      "the Registry is in use, but has a different key from the backup's, so --keep-registry cannot work",
    );
  }
  const differences = [];
  if (missing > 0) differences.push(`lacks ${missing} of the backup's registrations, retirements, erasures and keys`);
  if (hasOtherSecret) differences.push("has a different sealing secret from the backup's, and only one can be kept");
  throw undecided(`the Registry is in use, but ${differences.join(", and ")}`);
}

/** Returns what replacing the Registry does to its sealing secret, or `undefined` if no secret is lost. */
function secretWarning(/** @type {Comparison} */ comparison) {
  if (comparison.state === "lost") return undefined;
  if (comparison.state !== "compared") {
    return `The Registry's sealing secret cannot be compared with the backup's, and this restore DISCARDS it if they differ. ${SEALED_HISTORIES}`;
  }
  const { pages } = comparison;
  const withSecret = pages.find(({ hasSameSecret }) => typeof hasSameSecret === "boolean");
  const isKept = withSecret ? withSecret.hasSameSecret : !pages.some((page) => page.hasKeyUnknownToSecret);
  if (isKept) return undefined;
  return `This restore DISCARDS the Registry's sealing secret, because the backup's is different. ${SEALED_HISTORIES}`;
}

/** Returns the lines that tell the operator what to do after the Registry has been replaced. */
export function revocationsToRepeat(/** @type {Manifest} */ { takenMs }) {
  return [
    `Repeat every revocation since ${new Date(takenMs).toISOString()}, and until then keep those users out at your login:`,
    "  retire-device                 for each retired device, including those that users retired themselves",
    "  suspend-caller, suspend-name  for each suspension",
    "  erase-user                    for each erased user",
    "  rotate-key                    if you rotated the key",
  ];
}

function undecided(/** @type {string} */ reason) {
  return new Failure(`${reason}. Nothing was changed. Choose an option:\n  ${REPLACE_OPTION}\n  ${KEEP_OPTION}`);
}
