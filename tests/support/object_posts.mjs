// Helpers for messaging the agents in `agent_objects/worker.js`, which reply to each text with "re: " followed by the
// text.

import { contentText } from "../../target/client-package/dist/node.js";
import { DEFAULT_DEADLINE_MS, until } from "./until.mjs";

/** @typedef {import("../../target/client-package/dist/node.js").Endpoint} Endpoint */

/**
 * Returns the texts of the certified posts in the conversation with the agent `name`.
 * @param {Endpoint} endpoint @param {string} name
 */
export const texts = (endpoint, name) =>
  Array.fromAsync(endpoint.history(`agent:${name}`), ({ content }) => contentText(content));

/** Waits for the reply to a text. @param {Endpoint} endpoint @param {string} name @param {string} text */
export async function waitForReply(endpoint, name, text) {
  const hasReply = async () => (await texts(endpoint, name)).includes(`re: ${text}`);
  await until(`the reply to "${text}"`, hasReply, 6 * DEFAULT_DEADLINE_MS, 250);
}

/** Sends a text, and waits for its reply. @param {Endpoint} endpoint @param {string} name @param {string} text */
export async function sendAndAwaitReply(endpoint, name, text) {
  await endpoint.send(`agent:${name}`, text, { until: "stored" });
  await waitForReply(endpoint, name, text);
}
