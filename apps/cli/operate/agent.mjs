// An app is its backend and its agent, and the backend knows nothing of the agent. Every command that reports on the whole app asks here.

/** @import { AgentRoute } from "../shared/agent_route.mjs" */
import { AgentRefusal, ForeignAnswer } from "../shared/agent_route.mjs";
import { Failure } from "../shared/failure.mjs";
import { quoted } from "../shared/terminal.mjs";

/**
 * @typedef {object} AgentHealth
 * @property {"works" | "fails" | "no-route"} state With `no-route`, the Worker has no agent, or does not let the operator reach it.
 * @property {"kept" | "awaited"} [receipts] Only an `ApprovalAgent` has it. It is `awaited` while a restore has not added them all.
 * @property {string} [problem] Why the agent fails.
 * @property {string[]} advice What to do about that.
 */

/** After these errors, an agent never works again under its name. */
const FINAL_CODES = [
  "name-taken",
  "agent-lost",
  "key-used-elsewhere",
  "registry-untrusted",
  "unknown-agent",
  "corrupt",
];

const AWAITED = "it takes no new request, because a restore has not added its receipts yet";
const ADD_RECEIPTS = "`conclave operate restore PLACE --receipts-only`";

/** Opens the agent, and lets it look itself up in the Registry. @param {AgentRoute} route @returns {Promise<AgentHealth>} */
export async function checkAgent(route) {
  let answer;
  try {
    answer = await route.get("/health", {}, "problems");
  } catch (error) {
    if (error instanceof ForeignAnswer) return { state: "no-route", advice: [] };
    if (!(error instanceof Failure)) throw error;
    const advice =
      error instanceof AgentRefusal
        ? []
        : ["Read the Worker's log. If it has no agent, let it answer 404 below /conclave/approvals/."];
    return { state: "fails", problem: `it cannot be checked, because ${error.message}`, advice };
  }
  const { name, receipts, problems } = answer;
  if (problems.length > 0) {
    const [{ code, message }] = problems;
    const needsBackup = receipts === "kept" ? [`If its receipts are lost, first run ${ADD_RECEIPTS}.`] : [];
    const advice = FINAL_CODES.includes(code)
      ? ["It needs a successor, unless you can undo the cause.", ...needsBackup, ...successorSteps(name ? [name] : [])]
      : ["Fix the cause, and run `conclave operate status`. The Worker's log has the details."];
    if (receipts !== undefined && FINAL_CODES.includes(code)) advice.push(`  3. Run ${ADD_RECEIPTS}.`);
    return { state: "fails", receipts, problem: quoted(`${code}: ${message}`), advice };
  }
  if (receipts === "awaited") return { state: "fails", receipts, problem: AWAITED, advice: [`Run ${ADD_RECEIPTS}.`] };
  return { state: "works", receipts, advice: [] };
}

/** The warning for an agent that fails, with its advice. @param {AgentHealth} health @returns {string[]} */
export const agentWarnings = ({ state, problem, advice }) =>
  state === "fails" ? [[`your agent does not work: ${problem}`, ...advice].join("\n")] : [];

/** The first two steps to a successor of the agents with these `names`. */
export function successorSteps(/** @type {string[]} */ names) {
  const all = names.map(quoted);
  return [
    `  1. Run \`conclave operate suspend-name\` for ${all.join(" and for ") || "its name"}.`,
    `  2. Return { name: "A-NEW-NAME", formerly: [${all.join(", ")}] } from the agent's \`options\`, and deploy. Give your page both names too.`,
    "     If the agent has had other names, put them into `formerly` as well.",
  ];
}
