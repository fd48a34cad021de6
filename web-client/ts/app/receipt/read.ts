/**
 * Verifies a receipt, and returns what its signatures prove. Start at `readReceipt`.
 *
 * The wasm module verifies each post as an excerpt of its own, and the timestamp. This file only checks that the posts belong together.
 */
import { type Member, readDescriptor } from "../../rules/evidence/certified.js";
import { isDevice, isDeviceOf } from "../../rules/users/principal.js";
import { keyJson } from "../../rules/evidence/registry_key.js";
import {
  type Decision,
  type Outcome,
  readDecision,
  readOutcome,
  readRequest,
  type Request,
} from "../../rules/approvals/format.js";
import { loadCore, verify, type VerifyOptions } from "../../endpoint/verify.js";
import { ConclaveError } from "../../rules/errors.js";
import { fingerprintOf } from "../../rules/evidence/fingerprint.js";
import { type Repair, restore } from "../report/restore.js";
import type { Ed25519Jwk, HistoryEntry } from "../../rules/types.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { parseHeader, type ReceiptHeader } from "./header.js";

/** Three posts of the largest size with their signatures need a quarter of this, even as UTF-16. */
export const RECEIPT_BYTES_MAX = 1 << 20;

/** One of the two members. */
export interface Party extends Member {
  /** `principalId` means nothing unless the agent is a user's device. */
  readonly isDevice: boolean;
  /** That user's id, if the receipt has it. */
  readonly userId: string | undefined;
}

/** A verified post with its meaning. */
export type Signed<Meaning> = Meaning & { readonly post: HistoryEntry };

/** The contents of a valid receipt. */
export interface Receipt {
  readonly asker: Party;
  readonly decider: Party;
  readonly request: Signed<Request>;
  readonly decision: Signed<Decision>;
  readonly outcome: Signed<Outcome> | undefined;
  /** The Registry's time: RFC 3339, in UTC. */
  readonly existedBefore: string | undefined;
}

/** Why a receipt is not valid. `mismatched` means valid posts that are no request with its decision and its outcome. */
export type ReceiptProblem =
  | "malformed"
  | "newer-format"
  | "other-registry"
  | "altered"
  | "cut"
  | "mismatched"
  | "foreign-user"
  | "foreign-timestamp";

/** The first fault of a receipt. */
export class Refusal {
  readonly problem: ReceiptProblem;
  /** Counts from 1. */
  readonly line: number;
  /** It can quote the file. */
  readonly reason: string;

  constructor(problem: ReceiptProblem, line: number, reason: string) {
    this.problem = problem;
    this.line = line;
    this.reason = reason;
  }
}

/** The result of {@link readReceipt}. */
export interface Reading {
  readonly receipt: Receipt | Refusal;
  /** That of the key which the file names; `undefined` if it has no valid header. */
  readonly fingerprint: string | undefined;
  readonly repairs: Iterable<Repair>;
}

type Verifying = Pick<VerifyOptions, "signal" | "wasm">;

/** The numbers of the lines. A timestamp follows the last post. */
const LINE = { header: 1, members: 2, request: 3, decision: 4, outcome: 5 };

/**
 * Without the `expected` fingerprint, the key in the file is used, and anybody could have made the file.
 *
 * @throws the errors of `verify`. An invalid file does not throw.
 */
export async function readReceipt(file: Blob, expected: string | undefined, options: Verifying): Promise<Reading> {
  let fingerprint: string | undefined;
  let repairs: Iterable<Repair> = [];
  try {
    if (file.size > RECEIPT_BYTES_MAX) throw new Refusal("malformed", LINE.header, "it is larger than any receipt");
    const restored = await restore(file);
    const lines = linesOf(await new Response(restored.read()).arrayBuffer());
    repairs = restored.repairs;
    const header = parseHeader(lines[0] ?? "");
    if (typeof header === "string") throw new Refusal(header, LINE.header, "it is no header of this format");
    const key = { crv: "Ed25519", kty: "OKP", x: header.registryKey, rotations: header.rotations } as const;
    fingerprint = await fingerprintOf(key);
    if ((expected ?? fingerprint) !== fingerprint)
      throw new Refusal("other-registry", LINE.header, "it names another key");
    return { receipt: await verifyLines(lines, header, key, options), fingerprint, repairs };
  } catch (thrown) {
    if (thrown instanceof Refusal) return { receipt: thrown, fingerprint, repairs };
    throw thrown;
  }
}

function linesOf(bytes: ArrayBuffer): string[] {
  let lines: string[];
  try {
    lines = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes).split("\n");
  } catch {
    throw new Refusal("malformed", LINE.header, "the file is not UTF-8");
  }
  if (lines.pop() !== "") throw new Refusal("cut", lines.length + 1, "the file ends within this line");
  return lines;
}

async function verifyLines(
  lines: readonly string[],
  header: ReceiptHeader,
  key: Ed25519Jwk,
  options: Verifying,
): Promise<Receipt> {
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
async function verifyPost<Meaning>(
  lines: readonly string[],
  number: number,
  read: (content: HistoryEntry["content"]) => Meaning | undefined,
  key: Ed25519Jwk,
  options: Verifying,
): Promise<Signed<Meaning>> {
  const excerpt = `${lines[LINE.members - 1]}\n${lines[number - 1]}\n`;
  const result = await verify(excerpt, key, { ...options, excerpt: true }).catch((thrown: unknown) => {
    // The key is from the file, so it is not the caller's fault.
    throw thrown instanceof ConclaveError && thrown.code === "invalid-options"
      ? new Refusal("malformed", LINE.header, "its key is not valid")
      : thrown;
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
async function partiesOf(members: string, users: readonly string[]): Promise<Party[]> {
  const parties = await Promise.all(
    Array.from(readDescriptor(members).members.values(), async (member): Promise<Party> => {
      const matches = await Promise.all(users.map((user) => isDeviceOf(member, user)));
      return { ...member, isDevice: isDevice(member), userId: users[matches.indexOf(true)] };
    }),
  );
  if (!users.every((user) => parties.some(({ userId }) => userId === user)))
    throw new Refusal("foreign-user", LINE.header, "no member is a device of a user that it names");
  return parties;
}

/** Returns the time in the last line. */
async function verifyTimestamp(lines: readonly string[], key: Ed25519Jwk, { wasm }: Verifying): Promise<string> {
  const line = lines.at(-1) ?? "";
  const { Verifier } = await loadCore(wasm);
  if (!Verifier.is_timestamp(keyJson(key) ?? "", key.rotations ?? "", line))
    throw new Refusal("foreign-timestamp", lines.length, "the Registry did not sign it");
  const { sha256, time } = JSON.parse(line) as { readonly sha256: string; readonly time: string };
  const dated = new TextEncoder().encode(`${lines.slice(0, -1).join("\n")}\n`);
  if (sha256 !== toBase64url(new Uint8Array(await crypto.subtle.digest("SHA-256", dated))))
    throw new Refusal("foreign-timestamp", lines.length, "it dates other bytes");
  return time;
}
