// Erases a user from the backend and from an agent.
//
// Each step is safe to repeat, and destroys nothing that an earlier step needs. So a second run finishes an interrupted one: only the
// agent's entries name the files, and only the Registry names the devices.

/** @import { AgentRoute } from "../shared/agent_route.mjs" */
/** @import { Context } from "./commands.mjs" */
/** @import { Deployment } from "./deployment.mjs" */
/** @import { Entry } from "./receipts.mjs" */
import { MissingRoute } from "../shared/agent_route.mjs";
import { Failure, messageOf, UsageFailure } from "../shared/failure.mjs";
import { progress, quoted, shortened } from "../shared/terminal.mjs";
import { requireUnhashed } from "./registry.mjs";
import { requestOf } from "./receipts.mjs";

/**
 * @typedef {{ devices: number, files: number, withdrawn: number, conversations: number, receipts: number, kept: string[] }} Erased
 *   `kept` has the keys of the approvals that name other people too.
 */

/**
 * @typedef {{ kind: "none" } | { kind: "plain" } | { kind: "approvals", own: number, shared: number }} Found
 *   The agent that takes part: none, one behind `routeOperator`, or one behind `routeApprovals`, with its counts of the user's approvals.
 */

/** A user can register any number of devices, and a call's body has a limit. */
const DEVICES_AT_ONCE = 250;

const LEFT =
  "Not erased: your app's own rows and logs, other agents, other people's devices, the user's own devices, and older backups.";

/** The command `erase-user`. */
export async function eraseUser(/** @type {Context} */ context) {
  const { deployment, argument: id, withReceipts, backendOnly, confirm } = context;
  if (withReceipts && backendOnly) throw new UsageFailure("the agent has the receipts, so leave out --backend-only");
  const user = `user:${id}`;
  const { devices } = await deployment.call("devices", { user: id });
  if (devices.length === 0) requireUnhashed(id);
  /** @type {Found} */
  const found = backendOnly ? { kind: "none" } : await preview(context.agent, user, withReceipts);
  const agent = found.kind === "none" ? undefined : context.agent;
  await confirm(
    [
      `This erases ${quoted(user)} at ${deployment.url} for ever, and retires all of the user's devices.`,
      `Devices: ${devices.length}`,
      previewText(found, withReceipts),
    ].join("\n"),
    "erase",
  );

  /** @type {Erased} */
  const erased = { devices: 0, files: 0, withdrawn: 0, conversations: 0, receipts: 0, kept: [] };
  try {
    const addresses = await retireDevices(deployment, id);
    if (agent && withReceipts) erased.files = await deleteFiles(deployment, agent, user);
    for (let at = 0; agent && (at === 0 || at < addresses.length); at += DEVICES_AT_ONCE) {
      const devices = addresses.slice(at, at + DEVICES_AT_ONCE);
      await eraseInAgent(agent, { user, devices, receipts: withReceipts }, erased);
    }
    const json = { ...erased, ...(await deployment.call("erase-user", { user: id })), hasAgent: agent !== undefined };
    return { json, text: resultText(user, json, found, withReceipts) };
  } catch (error) {
    throw new Failure(`${messageOf(error)}\nThe user is not erased yet. Fix the cause and run this command again.`);
  }
}

/** Whether the user is an entry's only addressee. */
function isOwn(/** @type {Entry} */ entry, /** @type {string} */ user) {
  const to = requestOf(entry)?.to;
  return to?.length === 1 && to[0] === user;
}

/** @param {AgentRoute} agent @param {string} user @returns {AsyncGenerator<Entry>} */
async function* entriesTo(agent, user) {
  for await (const page of agent.pages("/receipts", { to: user }, "entries")) yield* page;
}

/** @param {AgentRoute} agent @param {string} user @param {boolean} withReceipts @returns {Promise<Found>} */
async function preview(agent, user, withReceipts) {
  const counts = { own: 0, shared: 0 };
  /** @returns {never} */
  const giveUp = (/** @type {unknown} */ error) => {
    throw new Failure(`${messageOf(error)}\nNothing was changed. If your Worker has no agent, use --backend-only.`);
  };
  try {
    for await (const entry of entriesTo(agent, user)) {
      counts[isOwn(entry, user) ? "own" : "shared"] += 1;
      progress(`Found ${counts.own + counts.shared} approvals`);
    }
    return { kind: "approvals", ...counts };
  } catch (error) {
    if (!(error instanceof MissingRoute) || counts.own + counts.shared > 0) giveUp(error);
    const kind = (await agent.serves("/erase").catch(giveUp)) ? "plain" : "none";
    if (!withReceipts) return { kind };
    if (kind === "none") giveUp(error);
    throw new Failure("--receipts needs `routeApprovals`, and your Worker has `routeOperator`.\nNothing was changed.");
  }
}

/** @param {Found} found @param {boolean} withReceipts */
function previewText(found, withReceipts) {
  if (found.kind === "none") return "No agent takes part, so no conversation or receipt is erased.";
  const erased =
    found.kind === "plain"
      ? "The agent's conversations with these devices are erased."
      : `Approvals of this user alone: ${found.own}, whose receipts and files ${withReceipts ? "are DELETED" : "stay"}. With a team: ${found.shared}, which stay.`;
  return `${erased}\nA former agent's store is deleted as a whole.`;
}

/** Returns the addresses of all devices, also of those that were retired before. @param {Deployment} deployment @param {string} user */
async function retireDevices(deployment, user) {
  const addresses = [];
  /** @type {string | undefined} */
  let after;
  do {
    const { devices, next } = await deployment.call("retire-user", { user, after });
    addresses.push(...devices.map((name) => `agent:${name}`));
    after = next ?? undefined;
    progress(`Retired ${addresses.length} devices`);
  } while (after !== undefined);
  return addresses;
}

/** Reads the entries again, because the agent may have asked since the preview. @param {Deployment} deployment @param {AgentRoute} agent @param {string} user */
async function deleteFiles(deployment, agent, user) {
  let deleted = 0;
  for await (const entry of entriesTo(agent, user)) {
    for (const { digest } of (isOwn(entry, user) && entry.files) || [])
      deleted += (await deployment.call("delete-file", { digest })).deleted;
    progress(`Deleted ${deleted} files`);
  }
  return deleted;
}

/** Adds what the agent reports to `erased`. One without approvals counts only conversations. @param {AgentRoute} agent @param {object} call @param {Erased} erased */
async function eraseInAgent(agent, call, erased) {
  for (;;) {
    const step = await agent.post("/erase", call, "isDone");
    for (const count of /** @type {const} */ (["withdrawn", "conversations", "receipts"]))
      erased[count] += step[count] ?? 0;
    erased.kept = step.kept ?? [];
    if (step.isDone) return;
    progress(`Erased ${erased.conversations} conversations and ${erased.receipts} receipts`);
  }
}

/** @param {string} user @param {Erased & { wasSuspended: boolean }} erased @param {Found} found @param {boolean} withReceipts */
function resultText(
  user,
  { devices, withdrawn, conversations, receipts, files, kept, wasSuspended },
  found,
  withReceipts,
) {
  const lines = [`The backend no longer knows ${quoted(user)}. Devices erased: ${devices}`];
  if (found.kind === "none") lines.push("No agent took part, so no conversation or receipt is erased.");
  else if (found.kind === "plain") lines.push(`Conversations erased: ${conversations}`);
  else {
    lines.push(
      `Requests withdrawn: ${withdrawn}. Conversations erased: ${conversations}`,
      withReceipts
        ? `Receipts deleted: ${receipts}. Files deleted: ${files}`
        : "The user's receipts and their files stay. --receipts deletes them.",
    );
  }
  if (devices + withdrawn + conversations + receipts + kept.length === 0)
    lines.push("Nothing was found. The id is erased already, or is spelled differently: `Dana` is not `dana`.");
  if (kept.length > 0)
    lines.push(
      "These approvals still name the user, because they are other people's evidence too:",
      ...shortened(kept.map(quoted)).map((key) => `  ${key}`),
    );
  if (wasSuspended) lines.push("The user's suspension has ended with the id. Your login must now keep the user out.");
  return [...lines, LEFT].join("\n");
}
