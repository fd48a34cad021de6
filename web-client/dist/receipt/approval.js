import { standingOf } from "./findings.js";
const addressOf = ({ agent, userId }) => (userId === undefined ? agent : `user:${userId}`);
/** @internal */
export function approvalOf(receipt, matching, findings) {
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
