// @ts-nocheck
// Gives a thread's export to the real verdict rule. The simulated records have no signatures, so `checkFile` cannot read it.

import { canonicalJson } from "../../../../target/client-package/dist/rules/content/canonical.js";
import { readContent } from "../../../../target/client-package/dist/rules/content/read.js";
import { inOrder } from "../../../../target/client-package/dist/rules/messages/order.js";
import { doubtsOf } from "../../../../target/client-package/dist/rules/messages/verdict.js";
import { digestOf } from "../identity.mjs";

export const hashOf = (value) => digestOf(canonicalJson(value));

export const digestOfAll = (messages) => hashOf(messages.map(({ hash }) => hash).sort());

const placeOf = ({ hash, payload }) => ({ hash, ...payload });

/** `messages` are records of the world, and each of `confirmations` has its member as `from`. Without `doubts`, the file is green. */
export function fileOf({ members, trace }, unsorted, confirmations, timestamp) {
  const messages = inOrder(unsorted, placeOf);
  const digest = digestOfAll(messages);
  const doubts = doubtsOf({ members, messages: messages.map(placeOf), digest, confirmations, timestamp });
  trace?.(`a file has ${messages.map(({ text }) => text).join(", ")}, and the doubts ${JSON.stringify(doubts)}`);
  return { messages, confirmations, doubts };
}

/** Parses what `Thread.export` has written. */
export function readExport(world, text) {
  const lines = text.trimEnd().split("\n").map(JSON.parse);
  const messages = lines.flatMap(({ message }) => (message ? world.noteContent(message) : []));
  const confirmations = lines.flatMap(({ actionCertifiedRecord }) => {
    if (actionCertifiedRecord === undefined) return [];
    const { authorAgentId, content } = actionCertifiedRecord.recordCore.action.postIntent;
    const { user, address } = world.engines.values().find((one) => one.identity.agentId === authorAgentId).identity;
    const { signal } = readContent(content);
    return signal ? { ...signal, from: user ?? address } : [];
  });
  const { time } = lines.at(-1);
  return fileOf(world, messages, confirmations, time && Date.parse(time));
}
