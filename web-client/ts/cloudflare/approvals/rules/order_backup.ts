/**
 * Defines the calls with which `conclave operate` copies an agent's orders into a backup, and back. The format must
 * remain stable, because backups store these orders, and the command and the agent may come from different releases.
 */
import { isOrderPending, type Order } from "../../../agents/rules/order.js";
import { isObject } from "../../../rules/content/json.js";
import { ConclaveError, invalidOptionsError } from "../../../rules/errors.js";
import { fromBase64url, toBase64url } from "../../../rules/util/base64url.js";
import { parseFields } from "../../rules/request_fields.js";

const FORMAT_VERSION = 1;

/** The maximum number of orders in a page. The Registry reports on that many erased devices at once. */
export const PAGE_ORDERS_MAX = 100;

/** The stored size at which a page ends. Once encoded, a page then passes a proxy's usual limit of 1 MB. */
const PAGE_BYTES_MAX = 524_288;

/** The maximum size of a restore request. A page can be one row of 2 MB, which grows when it is encoded. */
export const RESTORE_BYTES_MAX = 8 << 20;

/** An order with its receipt, as it is stored. */
export interface OrderRow extends Order {
  readonly receipt: ArrayBuffer | null;
}

/** An order with its receipt in base64url. */
interface EncodedOrder extends Order {
  readonly receipt: string | null;
}

/** Consecutive orders, sorted by id. The page after the last one is empty. */
export interface BackupPage {
  readonly version: number;
  readonly orders: readonly EncodedOrder[];
}

const FIELD_TYPES: Record<keyof Order, "string" | "number"> = {
  id: "string",
  description: "string",
  approvedAt: "number",
  status: "string",
  reason: "string",
  user: "string",
  conversation: "string",
  proposal: "string",
  proposalPosition: "number",
  yesPosition: "number",
};

/** Returns how many of the rows with these sizes make up a page. A row that exceeds the limit gets its own page. */
export function countPageRows(sizes: readonly number[]): number {
  let total = 0;
  const overflow = sizes.findIndex((bytes) => (total += bytes) > PAGE_BYTES_MAX);
  return overflow === -1 ? sizes.length : Math.max(overflow, 1);
}

export function encodePage(rows: readonly OrderRow[]): BackupPage {
  const orders = rows.map((row) => ({ ...row, receipt: row.receipt && encodeReceipt(row.receipt) }));
  return { version: FORMAT_VERSION, orders };
}

/** Encodes in chunks, because `toBase64url` passes each byte as an argument. A multiple of 3 bytes needs no padding. */
function encodeReceipt(receipt: ArrayBuffer): string {
  const chunkBytes = 3 * 4_096;
  const bytes = new Uint8Array(receipt);
  let text = "";
  for (let at = 0; at < bytes.length; at += chunkBytes) text += toBase64url(bytes.subarray(at, at + chunkBytes));
  return text;
}

/**
 * Parses the request for a page, and returns the id after which the page starts.
 *
 * @throws `invalid-options`.
 */
export function parseReadRequest(body: ArrayBuffer): string {
  const { after = "" } = parseFields(body, ["after"]);
  if (typeof after !== "string") throw invalidOptionsError("`after` must be the id of an order");
  return after;
}

/**
 * Parses a page that is being restored.
 *
 * @throws `invalid-options`, or `newer-schema` for a page from a later release.
 */
export function parseRestoreRequest(body: ArrayBuffer): OrderRow[] {
  const { version, orders } = parseFields(body, ["version", "orders"]);
  if (typeof version === "number" && version > FORMAT_VERSION)
    throw new ConclaveError("newer-schema", "the orders were backed up by a later release: upgrade your Worker first");
  if (version !== FORMAT_VERSION) throw invalidOptionsError(`\`version\` must be ${FORMAT_VERSION}`);
  if (!Array.isArray(orders) || orders.length > PAGE_ORDERS_MAX)
    throw invalidOptionsError(`\`orders\` must be an array of at most ${PAGE_ORDERS_MAX} orders`);
  return orders.map(parseOrder);
}

/** Ends a restored order as `unknown` if it was unfinished, because it may have run after the backup was made. */
export function endIfUnfinished(row: OrderRow, reason: string): OrderRow {
  return isOrderPending(row.status) ? { ...row, status: "unknown", reason } : row;
}

function parseOrder(value: unknown, index: number): OrderRow {
  if (!isObject(value)) throw invalidOptionsError(`\`orders.${index}\` must be an object`);
  for (const [field, type] of Object.entries(FIELD_TYPES))
    if (typeof value[field] !== type) throw invalidOptionsError(`\`orders.${index}.${field}\` must be a ${type}`);
  const { receipt } = value;
  const isEncoded = typeof receipt === "string" && !/[^\w-]/.test(receipt) && receipt.length % 4 !== 1;
  if (receipt !== null && !isEncoded)
    throw invalidOptionsError(`\`orders.${index}.receipt\` must be base64url or null`);
  return { ...(value as unknown as Order), receipt: isEncoded ? fromBase64url(receipt).buffer : null };
}
