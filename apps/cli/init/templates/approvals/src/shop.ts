// What the page asks of the app's own routes, in worker/index.ts.

export const SHOP = "agent:shop";

/** Whose approvals the page lists. When the shop gets a successor, change `SHOP` and put the old address into `formerly`. */
export const APPROVALS = { from: [SHOP], formerly: [], history: "/conclave/approvals/mine" } as const;

/** It changes only after a success. So a second try after a lost answer makes no second order. */
let nextOrderId = crypto.randomUUID();

export async function startOrder() {
  await callOrders("POST", nextOrderId);
  nextOrderId = crypto.randomUUID();
}

export const cancelOrder = (orderId: string) => callOrders("DELETE", orderId);

async function callOrders(method: string, id: string) {
  const response = await fetch(`/api/orders?${new URLSearchParams({ id })}`, { method });
  if (response.status === 404) throw new Error("Only the person who started an order can cancel it.");
  if (response.status >= 500) throw new Error("The shop is unavailable for now. Try again later.");
  if (!response.ok) throw new Error(`The shop answered with the status ${response.status}.`);
}
