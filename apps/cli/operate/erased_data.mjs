// Deletes the topics and files of an erased user. The Registry remembers them, so that a restore can delete them from
// an older backup too.

/** @import { DeploymentClient, ErasedData } from "./deployment_client.mjs" */

/** The maximum number of topics in one call: `ERASED_BATCH_MAX` in crates/topiclog/src/messages/command. */
const BATCH_MAX = 100;

/**
 * Permanently erases topics, which are given in hexadecimal. Idempotent.
 * @param {DeploymentClient} deployment @param {string[]} topics
 */
export async function eraseTopics(deployment, topics) {
  for (let at = 0; at < topics.length; at += BATCH_MAX)
    await erase(deployment, { topics: topics.slice(at, at + BATCH_MAX), files: [] });
}

/**
 * Permanently erases the files that a user uploaded, and returns how many there were. Idempotent.
 * @param {DeploymentClient} deployment
 * @param {string} user
 * @param {(digests: string[]) => Promise<unknown>} beforeDelete Called with each batch while it can still be listed.
 */
export async function eraseUploads(deployment, user, beforeDelete) {
  for (let erased = 0; ; ) {
    const { files } = await deployment.call("uploads", { user });
    if (files.length === 0) return erased;
    await beforeDelete(files);
    await erase(deployment, { topics: [], files });
    erased += files.length;
  }
}

/** Deletes everything that the Registry remembers as erased. */
export async function deleteErasedAgain(/** @type {DeploymentClient} */ deployment) {
  for (let after = /** @type {number | null} */ (0); after !== null; ) {
    const { next, ...batch } = await deployment.call("list-erased", { after });
    await deleteBatch(deployment, batch);
    after = next;
  }
}

/** Records a batch before deleting it, so that nothing is deleted that a restore would bring back. */
async function erase(/** @type {DeploymentClient} */ deployment, /** @type {ErasedData} */ batch) {
  await deployment.call("remember-erased", batch);
  await deleteBatch(deployment, batch);
}

async function deleteBatch(/** @type {DeploymentClient} */ deployment, /** @type {ErasedData} */ batch) {
  while (!(await deployment.call("delete-erased", batch)).isDone);
}
