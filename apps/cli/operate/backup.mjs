// Copies pages between a deployment and an archive. The deployment makes them consistent (crates/topiclog/src/host).

/** @import { Manifest } from "./archive.mjs" */
/** @import { Context } from "./commands.mjs" */
import { logger } from "../shared/log.mjs";
import { Archive } from "./archive.mjs";
import { Refusal, forEachObject } from "./deployment.mjs";
import { PageSender } from "./page_sender.mjs";
import { Failure, messageOf } from "../shared/failure.mjs";
import { progress, size } from "../shared/terminal.mjs";

/** The command `backup`. */
export async function backUp(/** @type {Context} */ { deployment, argument }) {
  const archive = new Archive(argument);
  if (await archive.exists()) throw new Failure(`${argument} already contains a backup; choose another place`);
  progress(`Taking a snapshot of ${(await deployment.call("status")).identifier}`);
  /** @type {Manifest} */
  const manifest = { ...(await deployment.call("backup-begin")), bytes: 0, pages: {} };
  const { backup, objects } = manifest;
  // If this fails, the deployment discards the snapshot by itself later.
  const end = () =>
    deployment
      .call("backup-end", { backup })
      .catch((error) =>
        logger.debug?.(`conclave discarding the snapshot failed reason=${JSON.stringify(messageOf(error))}`),
      );
  let [finished, isInterrupted] = [0, false];
  const interrupt = () => (isInterrupted = true);
  process.once("SIGINT", interrupt);
  try {
    await forEachObject(objects, async (object, signal) => {
      manifest.pages[object] = [];
      const request = { backup, object, cursor: /** @type {string | null} */ ("") };
      while (request.cursor !== null && !signal.aborted) {
        if (isInterrupted) throw new Failure("the backup was interrupted");
        const { fields, data } = await deployment.transfer("backup-page", request);
        await archive.writePage(object, manifest.pages[object].length, fields.sha256, data);
        manifest.pages[object].push(fields.sha256);
        manifest.bytes += data.length;
        request.cursor = fields.cursor;
        progress(`Copied ${size(manifest.bytes)}; ${finished} of ${objects.length} objects are done`);
      }
      finished += 1;
    });
    await archive.writeManifest(manifest);
  } finally {
    process.off("SIGINT", interrupt);
    await end();
  }
  return { json: summary(manifest), text: `Wrote ${describe(manifest)} to ${argument}.` };
}

/** The command `abort-backup`. */
export async function abortBackup(/** @type {Context} */ { deployment }) {
  await deployment.call("backup-end");
  return { json: {}, text: "No backup is running now." };
}

/** The command `verify`. */
export async function verify(/** @type {Context} */ { argument }) {
  const { manifest } = await check(new Archive(argument));
  return { json: summary(manifest), text: `All checksums match in ${describe(manifest)}.` };
}

/** The command `restore`. */
export async function restore(/** @type {Context} */ { deployment, argument, keepRegistry, confirm }) {
  const { identifier } = await deployment.call("status");
  const archive = new Archive(argument);
  const { manifest, largestPage } = await check(archive);
  const sender = await PageSender.probe(deployment, largestPage);
  if (keepRegistry) manifest.objects = manifest.objects.filter((object) => object !== "registry");
  const stored = manifest.hasFiles ? "ALL files and envelopes" : "ALL envelopes";
  const replaced = keepRegistry ? stored : `${stored}, names and suspensions`;
  await confirm(`This replaces ${replaced} at ${deployment.url} with ${describe(manifest)}.`, identifier);
  /** @type {(error: unknown) => never} */
  const unfinished = (error) => {
    throw new Failure(
      `${messageOf(error)}\nThe deployment may stay stopped until a restore finishes. Fix the cause and run this command again.`,
    );
  };
  const { restore } = await deployment.call("restore-begin", { ...summary(manifest), keepRegistry }).catch((error) => {
    // A backup that does not fit is rejected before anything stops.
    return error instanceof Refusal ? Promise.reject(error) : unfinished(error);
  });
  await readPages(archive, manifest, "Restored", (object, sha256, page) =>
    sender.send({ restore, object, sha256 }, page),
  ).catch(unfinished);
  const finish = { restore, keepRegistry, hasFiles: manifest.hasFiles };
  const { routerInstance } = await deployment.call("restore-finish", finish).catch(unfinished);
  return {
    json: { ...summary(manifest), routerInstance },
    text: `Restored ${describe(manifest)}.\nThe Router instance is now ${routerInstance}. Conversations continue by themselves.`,
  };
}

async function check(/** @type {Archive} */ archive) {
  const manifest = await archive.readManifest();
  /** @type {Buffer} */
  let largestPage = Buffer.of();
  await readPages(archive, manifest, "Checked", async (_object, _checksum, page) => {
    if (page.length > largestPage.length) largestPage = page;
  });
  return { manifest, largestPage };
}

/**
 * Passes every page to `use`, in order for each object. `verb` begins the progress line.
 * @param {Archive} archive @param {Manifest} manifest @param {string} verb
 * @param {(object: string, checksum: string, page: Buffer) => Promise<unknown>} use
 */
function readPages(archive, manifest, verb, use) {
  let bytes = 0;
  return forEachObject(manifest.objects, async (object, signal) => {
    for (const [number, checksum] of manifest.pages[object].entries()) {
      signal.throwIfAborted();
      const page = await archive.readPage(object, number, checksum);
      await use(object, checksum, page);
      bytes += page.length;
      progress(`${verb} ${size(bytes)} of ${size(manifest.bytes)}`);
    }
  });
}

function summary(/** @type {Manifest} */ { pages, objects, ...rest }) {
  return rest;
}

function describe(/** @type {Manifest} */ { identifier, takenMs, bytes }) {
  return `the backup of ${identifier} from ${new Date(takenMs).toISOString()} (${size(bytes)})`;
}
