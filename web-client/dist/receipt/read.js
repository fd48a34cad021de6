/**
 * Verifies a receipt, and returns what its signatures prove. Start at `readReceipt`.
 *
 * The wasm module verifies each post as an excerpt of its own, and the timestamp. This file only checks that the posts belong together.
 */
import { readDescriptor } from "../api/certified.js";
import { isDevice, isDeviceOf } from "../api/principal.js";
import { keyJson } from "../api/registry_key.js";
import { readDecision, readOutcome, readRequest } from "../approvals/format.js";
import { loadCore } from "../core.js";
import { VerifyError } from "../errors.js";
import { fingerprintOf } from "../report/key.js";
import { restore } from "../report/restore.js";
import { toBase64url } from "../util/base64url.js";
import { verify } from "../verify.js";
import { parseHeader } from "./header.js";
/** Three posts of the largest size with their signatures need a quarter of this, even as UTF-16. */
export const RECEIPT_BYTES_MAX = 1 << 20;
/** The first fault of a receipt. */
export class Refusal {
  problem;
  /** Counts from 1. */
  line;
  /** It can quote the file. */
  reason;
  constructor(problem, line, reason) {
    this.problem = problem;
    this.line = line;
    this.reason = reason;
  }
}
/** The numbers of the lines. A timestamp follows the last post. */
const LINE = { header: 1, members: 2, request: 3, decision: 4, outcome: 5 };
/**
 * Without the `expected` fingerprint, the key in the file is used, and anybody could have made the file.
 *
 * @throws the errors of `verify`. An invalid file does not throw.
 */
export async function readReceipt(file, expected, options) {
  let fingerprint;
  let repairs = [];
  try {
    if (file.size > RECEIPT_BYTES_MAX) throw new Refusal("malformed", LINE.header, "it is larger than any receipt");
    const restored = await restore(file);
    const lines = linesOf(await new Response(restored.read()).arrayBuffer());
    repairs = restored.repairs;
    const header = parseHeader(lines[0] ?? "");
    if (typeof header === "string") throw new Refusal(header, LINE.header, "it is no header of this format");
    const key = { crv: "Ed25519", kty: "OKP", x: header.registryKey, rotations: header.rotations };
    fingerprint = await fingerprintOf(key);
    if ((expected ?? fingerprint) !== fingerprint)
      throw new Refusal("other-registry", LINE.header, "it names another key");
    return { receipt: await verifyLines(lines, header, key, options), fingerprint, repairs };
  } catch (thrown) {
    if (thrown instanceof Refusal) return { receipt: thrown, fingerprint, repairs };
    throw thrown;
  }
}
function linesOf(bytes) {
  let lines;
  try {
    lines = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes).split("\n");
  } catch {
    throw new Refusal("malformed", LINE.header, "the file is not UTF-8");
  }
  if (lines.pop() !== "") throw new Refusal("cut", lines.length + 1, "the file ends within this line");
  return lines;
}
async function verifyLines(lines, header, key, options) {
  const lastPost = lines.length - Number(header.timestamped);
  if (lastPost < LINE.decision || (header.timestamped && !lines.at(-1)?.startsWith('{"kind":"export_timestamp"')))
    throw new Refusal("cut", lines.length, "the receipt does not end as its header says");
  if (lastPost > LINE.outcome) throw new Refusal("malformed", LINE.outcome + 1, "a receipt has at most three posts");
  const request = await verifyPost(lines, LINE.request, readRequest, key, options);
  const decision = await verifyPost(lines, LINE.decision, readDecision, key, options);
  const outcome =
    lastPost === LINE.outcome ? await verifyPost(lines, LINE.outcome, readOutcome, key, options) : undefined;
  const parties = await partiesOf(lines[LINE.members - 1] ?? "", header.users);
  const asker = parties.find(({ agent }) => agent === request.post.author);
  const decider = parties.find(({ agent }) => agent === decision.post.author);
  if (asker === undefined || decider === undefined || asker === decider)
    throw new Refusal("mismatched", LINE.decision, "the asker decided its own request");
  if (decision.request !== request.post.hash)
    throw new Refusal("mismatched", LINE.decision, "the decision is for another request");
  if (outcome !== undefined && (outcome.request !== request.post.hash || outcome.post.author !== asker.agent))
    throw new Refusal("mismatched", LINE.outcome, "the outcome is for another request, or not by the asker");
  const existedBefore = header.timestamped ? await verifyTimestamp(lines, key, options) : undefined;
  return { asker, decider, request, decision, outcome, existedBefore };
}
/** Verifies the post in the line `number` under the receipt's one line of members, so all posts are of one conversation. */
async function verifyPost(lines, number, read, key, options) {
  const excerpt = `${lines[LINE.members - 1]}\n${lines[number - 1]}\n`;
  const result = await verify(excerpt, key, { ...options, excerpt: true }).catch((thrown) => {
    // The key is from the file, so it is not the caller's fault.
    throw thrown instanceof VerifyError ? new Refusal("malformed", LINE.header, "its key is not valid") : thrown;
  });
  if (!result.verified) {
    const { problem, line, reason } = result;
    const isShared = problem === "malformed" || problem === "newer-format" || problem === "other-registry";
    throw new Refusal(isShared ? problem : "altered", line === 1 ? LINE.members : number, reason);
  }
  // In a group, a quorum could certify a post without the member who is said to have seen it.
  if (result.members.length !== 2) throw new Refusal("mismatched", LINE.members, "the conversation is a group");
  const [post] = result.posts;
  const meaning = post && read(post.content);
  if (post === undefined || meaning === undefined)
    throw new Refusal("mismatched", number, "it is not the kind of post that belongs here");
  return { ...meaning, post };
}
/** `members` is a verified line. Each of the `users` must be the user of a device in it. */
async function partiesOf(members, users) {
  const parties = await Promise.all(
    Array.from(readDescriptor(members).members.values(), async (member) => {
      const matches = await Promise.all(users.map((user) => isDeviceOf(member, user)));
      return { ...member, isDevice: isDevice(member), userId: users[matches.indexOf(true)] };
    }),
  );
  if (!users.every((user) => parties.some(({ userId }) => userId === user)))
    throw new Refusal("foreign-user", LINE.header, "no member is a device of a user that it names");
  return parties;
}
/** Returns the time in the last line. */
async function verifyTimestamp(lines, key, { wasm }) {
  const line = lines.at(-1) ?? "";
  const { Verifier } = await loadCore(wasm);
  if (!Verifier.is_timestamp(keyJson(key) ?? "", key.rotations ?? "", line))
    throw new Refusal("foreign-timestamp", lines.length, "the Registry did not sign it");
  const { sha256, time } = JSON.parse(line);
  const dated = new TextEncoder().encode(`${lines.slice(0, -1).join("\n")}\n`);
  if (sha256 !== toBase64url(new Uint8Array(await crypto.subtle.digest("SHA-256", dated))))
    throw new Refusal("foreign-timestamp", lines.length, "it dates other bytes");
  return time;
}
