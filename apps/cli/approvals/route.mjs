// Finds and lists an agent's approvals, as its operator.

/** @import { AgentRoute, Query } from "../shared/agent_route.mjs" */
import { markedJson } from "#client/rules/content/hidden";
import { AgentRefusal } from "../shared/agent_route.mjs";
import { Failure } from "../shared/failure.mjs";
import { progress } from "../shared/terminal.mjs";

/**
 * @typedef {{ address: string, state: string, reason?: string }} AddresseeState
 * @typedef {{ by: string, verdict: string, edit: object | null, note: string | null, at: number }} Decision
 * @typedef {{ id: string, key: string, status: string, to: string[], need: number, text: string, input: unknown, askedAt: number,
 *   expiresAt: number, addressees: AddresseeState[], decisions: Decision[] }} Approval
 * @typedef {{ approvals: Approval[], hasOlder: boolean }} List
 */

/**
 * Leaves out the receipt, which would not verify once its hidden characters are marked.
 * @param {AgentRoute} route @param {string} key @returns {Promise<Approval>}
 */
export async function find(route, key) {
  const { receipt: _, ...approval } = await route.get("/find", { key }, "addressees").catch((error) => {
    const isUnknown = error instanceof AgentRefusal && error.code === "not-found";
    throw isUnknown ? new Failure(`the agent has no request with the key ${markedJson(key)}`) : error;
  });
  return approval;
}

/**
 * Reads all pages, and keeps the last `limit` approvals.
 * @param {AgentRoute} route @param {Query} filter @param {number} limit @returns {Promise<List>}
 */
export async function newest(route, filter, limit) {
  /** @type {Approval[]} */
  let approvals = [];
  let found = 0;
  for await (const page of route.pages("", filter, "approvals")) {
    found += page.length;
    approvals = [...approvals, ...page].slice(-limit);
    progress(`${found} requests found`);
  }
  return { approvals, hasOlder: found > limit };
}
