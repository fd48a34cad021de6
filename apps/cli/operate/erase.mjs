// Erases a user from the backend and from an agent.
//
// Each step is idempotent and destroys nothing that an earlier step needs, so running the command again completes an
// interrupted erasure. In particular, the Registry's entries go last, because only the Registry lists the user's
// devices, and the agent keeps each erased conversation's topics until it is told that the backend has deleted them.

/** @import { AgentRouteClient } from "../shared/agent_route_client.mjs" */
/** @import { Context } from "./commands.mjs" */
/** @import { DeploymentClient } from "./deployment_client.mjs" */
import { UnexpectedResponse } from "../shared/agent_route_client.mjs";
import { Failure, errorMessage } from "../shared/failure.mjs";
import { showProgress, quoteUntrusted } from "../shared/terminal.mjs";
import { buildCommandResult } from "./command_result.mjs";
import { eraseTopics, eraseUploads } from "./erased_data.mjs";
import { requireUnhashedUserId } from "./registry_commands.mjs";

/**
 * The maximum number of devices that the agent accepts in one erase call. A user can register any number of devices.
 */
const DEVICES_AT_ONCE = 32;

const LEFT = `Not erased:
- group conversations, and the encrypted posts of conversations with anyone but your current agent
- the user's encrypted invitations, your agent's uploads and files with no recorded uploader, until they expire
- deleted text and the user's id in the free pages of the Durable Objects' SQLite files, until those pages are reused
- on Cloudflare, the Durable Objects' history, from which deleted data can be recovered for 30 days
- deleted envelopes and files in the archive, which does not serve them, for CONCLAVE_ARCHIVE_KEEP_DELETED_DAYS
- your app's logs and traces, and any data that its \`onErase\` does not delete
- data held by other agents and on people's devices, including the user's
- older backups`;

/** Runs the `erase-user` command. */
export async function eraseUser(/** @type {Context} */ { deployment, agent, argument: id, backendOnly, confirm }) {
  const user = `user:${id}`;
  const { devices } = await deployment.call("devices", { user: id });
  if (devices.length === 0) requireUnhashedUserId(id);
  const hasAgent = !backendOnly;
  if (hasAgent) await agent.purge({}).catch(abortErasure);
  await confirm(
    [
      `This permanently erases ${quoteUntrusted(user)} at ${deployment.url} and retires all of the user's devices.`,
      "The files that the user uploaded will be deleted.",
      `Devices: ${devices.length}`,
      hasAgent
        ? "The agent's direct conversations with these devices will be erased.\nThe store of any former agent will be deleted entirely."
        : "No agent is involved, so no conversations will be erased.",
    ].join("\n"),
    "erase",
  );

  /** The orders that were running when the agent deleted them. A second run could not report them. @type {string[]} */
  const unknownOrders = [];
  try {
    const addresses = await retireDevices(deployment, id);
    const conversations = hasAgent ? await eraseInAgent(agent, { user, devices: addresses }, unknownOrders) : 0;
    if (hasAgent) await eraseQueuedTopics(deployment, agent);
    const files = await eraseUploads(deployment, id, async (digests) => {
      if (hasAgent) await agent.purge({ files: digests });
    });
    if (hasAgent) await requireUnsuspended(deployment, addresses);
    const erased = await deployment.call("erase-user", { user: id, listed: addresses.length });
    const json = { ...erased, conversations, files, hasAgent, unknownOrders };
    return buildCommandResult(json, [resultText(user, json)], unknownOrders.map(unknownOutcomeWarning));
  } catch (error) {
    const lines = [
      errorMessage(error),
      "The user has not been fully erased. Fix the cause and run this command again.",
      ...unknownOrders.map((order) => `warning: ${unknownOutcomeWarning(order)}`),
    ];
    throw new Failure(lines.join("\n"));
  }
}

const unknownOutcomeWarning = (/** @type {string} */ order) =>
  `the order ${quoteUntrusted(order)} was running when it was erased, so its outcome is unknown.\n` +
  "Check whether its action took effect. The action received this id as its `key`.";

/**
 * Aborts the erasure because the agent's route did not respond. An agent may exist without a route, or behind a login
 * page or an outage, so only the operator can decide that there is none.
 * @param {unknown} error @returns {never}
 */
function abortErasure(error) {
  const hint = error instanceof UnexpectedResponse ? " from the same release as this command" : "";
  throw new Failure(
    `${errorMessage(error)}${hint}\nNothing was changed. If your Worker has no agent, use --backend-only.`,
  );
}

/**
 * Retires all of the user's devices and returns their addresses, including those of devices that were already retired.
 * @param {DeploymentClient} deployment @param {string} user
 */
async function retireDevices(deployment, user) {
  const addresses = [];
  /** @type {string | undefined} */
  let after;
  do {
    const { devices, next } = await deployment.call("retire-user", { user, after });
    addresses.push(...devices.map((name) => `agent:${name}`));
    after = next ?? undefined;
    showProgress(`Retired ${addresses.length} devices`);
  } while (after !== undefined);
  return addresses;
}

/**
 * Erases the agent's conversations with the user's devices, and returns how many were erased. Adds the ids of the
 * running orders that it erased to `unknownOrders`, even if it then throws.
 * @param {AgentRouteClient} agent @param {{ user: string, devices: string[] }} erasure @param {string[]} unknownOrders
 */
async function eraseInAgent(agent, { user, devices }, unknownOrders) {
  let erased = 0;
  let at = 0;
  // Call the agent even if `devices` is empty, because it may know of devices that are missing from a restored
  // Registry.
  while (at === 0 || at < devices.length) {
    const progress = await agent.erase({ user, devices: devices.slice(at, at + DEVICES_AT_ONCE) });
    erased += progress.conversations;
    unknownOrders.push(...(progress.unknownOrders ?? []));
    if (progress.isDone) at += DEVICES_AT_ONCE;
    showProgress(`Erased ${erased} conversations`);
  }
  return erased;
}

/**
 * Deletes the topics of the conversations that the agent has erased, including any that an interrupted run left. The
 * agent has stopped publishing to them.
 * @param {DeploymentClient} deployment @param {AgentRouteClient} agent
 */
async function eraseQueuedTopics(deployment, agent) {
  let { topics } = await agent.purge({});
  while (topics.length > 0) {
    await eraseTopics(deployment, topics);
    ({ topics } = await agent.purge({ topics }));
  }
}

/**
 * Throws if any of the devices is suspended. A device's first post may still be waiting at the backend. To reject that
 * post, the agent needs the device's agent card, which the Registry does not serve for a suspended name.
 * @param {DeploymentClient} deployment @param {string[]} addresses
 */
async function requireUnsuspended(deployment, addresses) {
  const devices = new Set(addresses);
  const names = (await deployment.call("suspended")).names.filter((name) => devices.has(`agent:${name}`));
  if (names.length === 0) return;
  const commands = names.map((name) => `\n  conclave operate resume-name ${name}`).join("");
  throw new Failure(
    `the agent cannot block a device while its name is suspended. Resume the name first (the device stays retired):${commands}`,
  );
}

/**
 * @param {string} user
 * @param {{ devices: number, conversations: number, files: number, hasAgent: boolean, wasSuspended: boolean }} erased
 */
function resultText(user, { devices, conversations, files, hasAgent, wasSuspended }) {
  const lines = [
    `The backend no longer has a record of ${quoteUntrusted(user)}. Devices erased: ${devices}`,
    hasAgent ? `Conversations erased: ${conversations}` : "No agent was involved, so no conversations were erased.",
    `Files erased: ${files}`,
  ];
  if (devices + conversations + files === 0)
    lines.push(
      "Nothing was found. Either the user has already been erased, or the id is spelled differently (ids are case-sensitive).",
    );
  if (wasSuspended) lines.push("Erasing the user also lifted their suspension, so your login must now keep them out.");
  return [...lines, LEFT].join("\n");
}
