// Users whose devices run in this process, so that their work does not count towards a browser's.

/** @import * as client from "@conclave/client" */
import { loginToken } from "../users.mjs";

const CLIENT = new URL("../../../target/client-package/dist/node.js", import.meta.url).href;

/** @type {typeof client} */
export const { Endpoint, withContext } = await import(CLIENT);

/**
 * Opens a new device of `user`.
 * @param {string} url @param {string} user
 */
export async function openUser(url, user) {
  // Use a unique storage name, because an in-memory store lives as long as the process, and so outlives the deployment.
  const storageName = crypto.randomUUID();
  return Endpoint.open({ url, credential: await loginToken(user), store: ":memory:", storageName });
}

/** Returns the 100-byte text of the post with this number. */
export const postText = (/** @type {number} */ number) => `Post ${number} `.padEnd(100, "x");

/**
 * Sends `text` with a context, like a post written by a person.
 * @param {client.Endpoint} author @param {client.Address} address @param {string} text
 */
export async function sendAsPerson(author, address, text) {
  await author.send(address, withContext(text, { at: await author.checkedNow(), after: null }));
}
