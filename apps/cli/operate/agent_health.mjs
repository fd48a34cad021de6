// Checks the health of an app's agent. The backend knows nothing about the agent, so every command that reports on the
// whole app uses this module.

/** @import { AgentRouteClient, FailingTimers } from "../shared/agent_route_client.mjs" */
import { AgentRejection, UnexpectedResponse, ROUTE_PATH } from "../shared/agent_route_client.mjs";
import { Failure } from "../shared/failure.mjs";
import { quoteUntrusted } from "../shared/terminal.mjs";

/**
 * @typedef {object} AgentHealth
 * @property {"works" | "fails" | "unreachable" | "no-route"} state `fails` means that the agent itself reported a
 *   problem. `unreachable` means that the call did not get through to it, so its health is unknown. `no-route` means
 *   that the Worker has no agent, or does not expose it to the operator.
 * @property {string} [problem] Why the agent is failing or unreachable.
 * @property {string[]} advice What the operator should do about the problem.
 * @property {FailingTimers} [failingTimers] The app's timers that keep failing, even if the agent itself works.
 * @property {number} [failingRecords] The number of conversations whose record keeps failing.
 * @property {number} [failingOrders] The number of orders that the agent cannot finish.
 * @property {boolean} [hasApprovals] Whether the agent uses `Approvals`, and so has orders to back up.
 */

/** The error codes after which an agent can never work again under the same name. */
const FINAL_CODES = [
  "name-taken",
  "agent-lost",
  "key-used-elsewhere",
  "registry-untrusted",
  "unknown-agent",
  "corrupt",
];

/**
 * Checks the agent's health by opening it and having it look itself up in the Registry.
 * @param {AgentRouteClient} route
 * @returns {Promise<AgentHealth>}
 */
export async function checkAgent(route) {
  let response;
  try {
    response = await route.health();
  } catch (error) {
    if (error instanceof UnexpectedResponse) return { state: "no-route", advice: [] };
    if (!(error instanceof Failure)) throw error;
    const advice =
      error instanceof AgentRejection
        ? []
        : [`Check the Worker's log. If the Worker has no agent, make it return 404 for paths under ${ROUTE_PATH}.`];
    return { state: "unreachable", problem: error.message, advice };
  }
  const { failingTimers, failingRecords, failingOrders, hasApprovals } = response;
  const details = { failingTimers, failingRecords, failingOrders, hasApprovals };
  if (response.problems.length === 0) return { state: "works", advice: [], ...details };
  const [{ code, message }] = response.problems;
  const advice = FINAL_CODES.includes(code)
    ? replaceAgentAdvice(response.name)
    : ["Fix the cause, then run `conclave operate status`. See the Worker's log for details."];
  return { state: "fails", problem: quoteUntrusted(`${code}: ${message}`), advice, ...details };
}

/**
 * Returns one warning, including advice, if the agent is failing or unreachable, and otherwise an empty list.
 * @param {AgentHealth} health
 * @returns {string[]}
 */
export function agentWarnings({ state, problem, advice }) {
  if (problem === undefined) return [];
  const finding = state === "unreachable" ? "could not be reached" : "is not working";
  return [[`your agent ${finding}: ${problem}`, ...advice].join("\n")];
}

/**
 * Returns a warning for each kind of job that keeps failing, and another if timers were deleted for that reason.
 * @param {AgentHealth} health
 * @returns {string[]}
 */
export function jobWarnings({ failingTimers, failingRecords, failingOrders }) {
  const { count = 0, names = [], dropped = 0 } = failingTimers ?? {};
  const warnings = [];
  if (count > 0) {
    const listed = names.map(quoteUntrusted).join(", ") + (count > names.length ? ", …" : "");
    warnings.push(
      `your agent's \`onTimer\` keeps failing for ${Number(count)} of its timers: ${listed}\n` +
        "Each is retried daily. See the Worker's log for the errors.",
    );
  }
  if (dropped > 0) {
    warnings.push(
      `your agent has deleted ${Number(dropped)} of its timers because too many kept failing\n` +
        "The Worker's log names them. This warning ends 30 days after the last deletion.",
    );
  }
  if (failingRecords) {
    warnings.push(
      `your agent's \`onRecord\` keeps failing for ${Number(failingRecords)} of its conversations\n` +
        "Each record is retried at least daily. See the Worker's log for the errors.",
    );
  }
  if (failingOrders) {
    warnings.push(
      `your agent cannot finish ${Number(failingOrders)} of its orders, or tell their users the outcome\n` +
        "Each is retried at least daily while the agent has an `Approvals`. See the Worker's log for the errors.",
    );
  }
  return warnings;
}

function replaceAgentAdvice(/** @type {string | undefined} */ name) {
  const former = name ? quoteUntrusted(name) : "";
  return [
    "Unless you can undo the cause, replace the agent with a successor:",
    `  1. Run \`conclave operate suspend-name\` for ${former || "its name"}.`,
    `  2. Return { name: "A-NEW-NAME", previousNames: [${former}] } from the agent's \`options\`, and deploy.`,
    "     If the agent has had other names, add them to `previousNames` as well.",
  ];
}
