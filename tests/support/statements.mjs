// @ts-nocheck
// Builds the statements of an approval for tests of the rules. They have no signatures.

export const SHOP = "agent:shop";

const iso = (ms) => new Date(ms).toISOString();

let statements = 0;
const checked = (agent, at, payload) => ({
  statement: { card: agent, payload: { version: 1, at: iso(at), ...payload }, jws: "" },
  hash: `hash ${(statements += 1)}`,
  agent,
});

export const requestTo = (to, { expiresAt, need = 1, editable = null }) =>
  checked(SHOP, 0, { kind: "request", key: "k", to, need, input: { euros: 9 }, editable, expiresAt: iso(expiresAt) });

export const decisionOn = ({ hash }, by, device, { verdict, edit = null, at = 0 }) =>
  checked(device, at, { kind: "decision", by, request: hash, verdict, edit, note: null });

export function endingOf({ hash }, { outcome, decisions, at }) {
  const payload = { kind: "outcome", request: hash, outcome, decisions: decisions.map((one) => one.hash) };
  return { outcome: checked(SHOP, at, payload), decisions };
}
