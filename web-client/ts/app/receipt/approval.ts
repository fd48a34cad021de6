/** The facts of a valid receipt, for a program. */
import type { FilePart } from "../../rules/content/read.js";
import type { FileMatching } from "../report/files.js";
import type { Finding } from "../report/findings.js";
import type { AgentAddress, JsonValue, UserAddress } from "../../rules/types.js";
import { standingOf } from "./findings.js";
import type { Party, Receipt } from "./read.js";

/**
 * What a valid receipt proves. Anybody can ask anybody for an approval, so compare `asker`, `by`, `key`, `text` and `input` with what you expect.
 * The strings are as they were signed: show them with `markHidden`.
 */
export interface VerifiedApproval {
  /** What `by` signed. A receipt of a rejection is valid too. */
  readonly decision: "approved" | "rejected";
  /** Who asked. It is a user only if the receipt has that user's id, and the asker's card proves it. */
  readonly asker: AgentAddress | UserAddress;
  /** Who decided, in the same form. */
  readonly by: AgentAddress | UserAddress;
  /** The agent that signed the decision. */
  readonly device: AgentAddress;
  /** When the Registry issued that agent's card: RFC 3339, in UTC. */
  readonly deviceRegistered: string;
  /** The asker's name for the request, which apps do not show. Accept each key only once: a receipt can be shown any number of times. */
  readonly key: string;
  readonly text: string;
  readonly input: JsonValue | undefined;
  /** The reason of a rejection, if it has one. */
  readonly reason: string | undefined;
  /** The files that the request names. */
  readonly files: readonly Pick<FilePart, "name" | "type" | "size" | "sha256">[];
  /** Whether the supplied files are exactly those: none is missing, and none is extra. */
  readonly filesMatch: boolean;
  /** Whether the asker has signed that this decision counted. If not, another device may have decided first. */
  readonly confirmed: boolean;
  /** The receipt existed before this time, by the Registry's clock: RFC 3339, in UTC. `undefined` without a timestamp. */
  readonly existedBefore: string | undefined;
  /** One text for each warning of the verify page. Empty if the page would be green. */
  readonly warnings: readonly string[];
}

const addressOf = ({ agent, userId }: Party) => (userId === undefined ? agent : (`user:${userId}` as const));

/** @internal */
export function approvalOf(receipt: Receipt, matching: FileMatching, findings: readonly Finding[]): VerifiedApproval {
  const { asker, decider, request, decision, existedBefore } = receipt;
  return {
    decision: decision.outcome,
    asker: addressOf(asker),
    by: addressOf(decider),
    device: decider.agent,
    deviceRegistered: decider.issuedAt,
    key: request.key,
    text: request.text,
    input: request.input,
    reason: decision.reason,
    files: request.files.map(({ name, type, size, sha256 }) => ({ name, type, size, sha256 })),
    filesMatch: matching.strays.length === 0 && matching.files.every(({ status }) => status === "matches"),
    confirmed: standingOf(receipt) === "confirmed",
    existedBefore,
    warnings: findings
      .filter(({ support }) => support !== "full")
      .map(({ question, answer, details }) => [`${question} ${answer}.`, ...details].join(" ")),
  };
}
