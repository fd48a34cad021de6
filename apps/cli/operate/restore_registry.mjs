// Decides whether a restore keeps the deployment's Registry or replaces it with the backup's. Replacing it undoes every
// revocation since the backup, so that happens by default only if there is nothing to keep.

/** @import { BackupArchive, Manifest } from "./backup_archive.mjs" */
/** @import { Status } from "./deployment_client.mjs" */
/** @import { RestorePageSender } from "./restore_page_sender.mjs" */
import { Failure } from "../shared/failure.mjs";
import { quoteUntrusted } from "../shared/terminal.mjs";
import { readPages } from "./backup.mjs";
import { REGISTRY_LOST_MESSAGE } from "./deployment_client.mjs";

export const REGISTRY_KEPT =
  "The Registry was kept, so its retirements and suspensions still apply, and erased topics and files were deleted again.\n" +
  "If an earlier restore replaced the Registry, you must still repeat the revocations since that backup.";

const REPLACE_OPTION =
  "--replace-registry  to use the backup's Registry, and lose the registrations and revocations that only the current one has";
const KEEP_OPTION = "--keep-registry     to use the current Registry, and lose those that only the backup has";

/**
 * Returns whether to keep the Registry when the operator has not said. Throws if only the operator can decide.
 * @param {Status} status @param {BackupArchive} archive @param {Manifest} manifest @param {RestorePageSender} sender
 */
export async function shouldKeepRegistry(status, archive, manifest, sender) {
  const { state, error } = status.objects.find(({ name }) => name === "registry") ?? {};
  // An interrupted restore has already begun to replace it.
  if (state === "restoring" || error?.includes(REGISTRY_LOST_MESSAGE)) return false;
  if (error) throw undecided(`the Registry cannot be compared with the backup: ${quoteUntrusted(error)}`);
  let missing = 0;
  let isEmpty = false;
  await readPages(archive, { ...manifest, objects: ["registry"] }, "Compared", async (_object, sha256, page) => {
    const comparison = await sender.compareRegistry(sha256, page);
    missing += comparison.missing;
    isEmpty = comparison.isEmpty;
  });
  if (missing === 0) return true;
  if (isEmpty) return false;
  throw undecided(
    status.registry?.firstKey === manifest.registry?.firstKey
      ? `the Registry is in use, but lacks ${missing} of the backup's registrations, retirements, erasures and keys`
      : "the Registry is in use, but has a different key from the backup's, so --keep-registry cannot work",
  );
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
