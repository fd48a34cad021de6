/** The proof of one post: what was signed, by whom, and everything a third party needs to check it. */
import { HistoryError } from "../errors.js";
import { fromBase64url } from "../util/base64url.js";
import { addressOf, entryOf, payloadOf, readDescriptor } from "./certified.js";
import { readLines } from "./history.js";
/** @internal */
export async function readProof(client, address, post, options) {
  const { author, signal } = options;
  if (typeof address !== "string" || (author !== undefined && typeof author !== "string")) {
    throw new HistoryError("invalid-address", "an address is a string");
  }
  if (typeof post !== "string") throw new HistoryError("not-found", "the id of a post is a string");
  const { descriptor, from, items } = await readLines(client, address, { start: { post }, author }, 1, signal);
  const [line = ""] = items;
  const record = JSON.parse(line);
  const { members } = readDescriptor(descriptor);
  const { actionCertificate } = record.actionCertifiedRecord;
  return {
    ...entryOf(record, from[0], members),
    recordCore: recordCoreOf(line, record),
    signatures: statementsOf(actionCertificate.signatures, members),
    votes: statementsOf(record.durabilityCertificate.votes, members),
    membership: descriptor,
    file: `${descriptor}\n${line}\n`,
  };
}
/**
 * Cuts the core's text out of its record. Serializing it again would not work: JavaScript orders numeric keys
 * differently from canonical JSON. Only signatures and an anchor surround the core, so the two markers cannot match
 * there.
 */
function recordCoreOf(line, { actionCertifiedRecord }) {
  const before = '"recordCore":';
  const after = `,"recordHash":"${actionCertifiedRecord.recordHash}","routerAnchor":`;
  return line.slice(line.indexOf(before) + before.length, line.lastIndexOf(after));
}
function statementsOf(messages, members) {
  const utf8 = new TextDecoder();
  return new Map(
    messages.map((message) => {
      const { senderAgentId, body } = payloadOf(message);
      const agent = addressOf(members, senderAgentId);
      const statement = JSON.parse(utf8.decode(fromBase64url(body)));
      const signature = fromBase64url(message.signatures[0].signature);
      return [agent, { agent, agentId: senderAgentId, signature, statement, message }];
    }),
  );
}
