// Copies the orders and receipts of an app's agent into a backup, and back. They travel through the agent's operator
// route, which serves them even while the agent cannot open, and which never exposes its key or conversations.

/** @import { Order, OrderPage } from "../shared/agent_route_client.mjs" */
/** @import { AgentHealth } from "./agent_health.mjs" */
/** @import { BackupArchive, Manifest, OrdersOmission } from "./backup_archive.mjs" */
/** @import { Context } from "./commands.mjs" */
/** @import { DeploymentClient } from "./deployment_client.mjs" */
import { Failure } from "../shared/failure.mjs";
import { showProgress } from "../shared/terminal.mjs";

/** The name under which a backup lists the pages of orders, next to those of the backend's objects. */
export const ORDERS = "orders";

/**
 * A page of orders in a backup. `devices` has one entry per order: a device whose erasure would show that the order's
 * user has been erased, or `null` if none is known.
 *
 * @typedef {OrderPage & { devices: (string | null)[] }} StoredPage
 */

/** @type {Record<OrdersOmission, string>} */
const OMISSIONS = {
  "backend-only": "it was made with --backend-only",
  "no-route": "no agent answered at the operator route. If your Worker has one, check that it calls `routeOperator`",
  "no-approvals": "the agent does not use `Approvals`. Any orders that your own code stores need their own backup",
  failed: "they could not be read from the agent",
};

/** Returns a sentence that says how many orders a backup has, or why it has none. */
export function describeOrders(/** @type {Manifest} */ { orders }) {
  if (orders === undefined) return "The backup has no orders, because an earlier release made it.";
  if ("omitted" in orders) return `The backup has no orders, because ${OMISSIONS[orders.omitted]}.`;
  return `Orders in the backup, with their receipts: ${orders.count}`;
}

/**
 * Writes the agent's orders with `writePage`, and returns the manifest's entry for them. A failure is returned as a
 * warning, because a backup of the backend alone is better than none. `health` is `undefined` if the agent was skipped.
 *
 * Orders placed after the snapshot's time, `takenMs`, are left for the next backup. The snapshot's Registry may lack
 * their devices, and so could never report their users as erased.
 * @param {Pick<Context, "deployment" | "agent">} context
 * @param {AgentHealth | undefined} health @param {number} takenMs
 * @param {(page: Buffer) => Promise<void>} writePage
 * @returns {Promise<{ orders: NonNullable<Manifest["orders"]>, warnings: string[] }>}
 */
export async function backUpOrders({ deployment, agent }, health, takenMs, writePage) {
  if (health === undefined) return { orders: { omitted: "backend-only" }, warnings: [] };
  if (health.state === "no-route") return { orders: { omitted: "no-route" }, warnings: [] };
  // The caller already warns about an unreachable agent.
  if (health.state === "unreachable") return { orders: { omitted: "failed" }, warnings: [] };
  if (!health.hasApprovals) return { orders: { omitted: "no-approvals" }, warnings: [] };
  let count = 0;
  for (let after = ""; ; ) {
    let page;
    try {
      const { version, orders } = await agent.readOrders(after);
      const last = orders.at(-1);
      if (last === undefined) return { orders: { count }, warnings: [] };
      after = last.id;
      const earlier = orders.filter(({ approvedAt }) => approvedAt <= takenMs);
      if (earlier.length === 0) continue;
      page = await withDevices(deployment, { version, orders: earlier });
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return { orders: { omitted: "failed" }, warnings: [`the orders were not backed up: ${error.message}`] };
    }
    await writePage(Buffer.from(JSON.stringify(page)));
    count += page.orders.length;
    showProgress(`Copied ${count} orders`);
  }
}

/**
 * @param {DeploymentClient} deployment @param {OrderPage} page
 * @returns {Promise<StoredPage>}
 */
async function withDevices(deployment, { version, orders }) {
  const devices = [];
  for (const order of orders) devices.push(await findDevice(deployment, order));
  return { version, orders, devices };
}

/**
 * Returns the device that approved an order. Earlier releases also took orders in groups, or did not store the
 * conversation. For those it returns any of the user's devices, because an erasure covers all of them.
 * @param {DeploymentClient} deployment @param {Order} order
 */
async function findDevice(deployment, { conversation, user }) {
  if (conversation.startsWith("agent:")) return conversation.slice("agent:".length);
  if (!user.startsWith("user:")) return null;
  const { devices } = await deployment.call("devices", { user: user.slice("user:".length) });
  return devices[0]?.name ?? null;
}

/**
 * Adds the backup's orders that the agent lacks, except for those of erased users. Idempotent. The deployment must be
 * serving, because its Registry knows which devices have been erased. A failure is returned as a warning.
 * @param {Pick<Context, "deployment" | "agent">} context @param {BackupArchive} archive @param {Manifest} manifest
 */
export async function restoreOrders({ deployment, agent }, archive, manifest) {
  const counts = { added: 0, kept: 0, erased: 0 };
  const warnings = [];
  try {
    for (const [number, checksum] of (manifest.pages[ORDERS] ?? []).entries()) {
      /** @type {StoredPage} */
      const { devices, ...page } = JSON.parse((await archive.readPage(ORDERS, number, checksum)).toString());
      const { names } = await deployment.call("erased-devices", { names: devices.filter((name) => name !== null) });
      const orders = page.orders.filter((_, index) => !names.some((name) => name === devices[index]));
      const { added } = await agent.restoreOrders({ ...page, orders });
      counts.added += added;
      counts.kept += orders.length - added;
      counts.erased += page.orders.length - orders.length;
      showProgress(`Added ${counts.added} orders`);
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    warnings.push(
      `the orders were not all restored: ${error.message}\n` +
        "Fix the cause, then run `conclave operate restore-orders` with the same backup.",
    );
  }
  const text = `Orders added: ${counts.added}. Already present: ${counts.kept}. Skipped for erased users: ${counts.erased}.`;
  return { counts, text: manifest.pages[ORDERS] ? text : describeOrders(manifest), warnings };
}
