/**
 * A new device fetches its user's ended approvals from the app's history route, and trusts nothing in the answer. This file parses one
 * page. Each of its entries is still to be verified.
 */
import { ConclaveError, type ErrorCode } from "@conclave/client";
import { isObject, sortable } from "@conclave/client/extension";

export const ENTRIES_MAX = 50;
const CURSOR = /^[!-~]{1,256}$/;

/** More than 50 of the largest receipts need, with their files' parts and JSON's escapes. */
export const PAGE_BYTES_MAX = 16 * 1_048_576;

export interface HistoryPage {
  readonly entries: readonly unknown[];
  /** The cursor of the older entries. */
  readonly next: string | null;
}

/** The cursor of the page that begins with the requests of this time. The route sorts by it, in milliseconds since the epoch. */
export const cursorAt = (askedAt: number): string => sortable(askedAt + 1);

const CODES: Readonly<Record<number, ErrorCode>> = {
  401: "unauthenticated",
  403: "permission-denied",
  404: "not-found",
  429: "resource-exhausted",
};

function parseObject(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : {};
  } catch {
    // Expected: a SyntaxError, for example for the app's own page.
    return {};
  }
}

/** @throws {@link ConclaveError} for a refusal, and for an answer that the route never gives. */
export function parseHistoryPage(status: number, text: string): HistoryPage {
  const { entries, next, message } = parseObject(text);
  if (status !== 200) {
    const reason = typeof message === "string" ? `: ${message.slice(0, 200)}` : "";
    const code = CODES[status] ?? (status >= 500 ? "unavailable" : "unknown");
    const retryable = status >= 500 || status === 401 || status === 429;
    throw new ConclaveError(code, `the history was refused with HTTP status ${status}${reason}`, { retryable });
  }
  const isCursor = next === null || (typeof next === "string" && CURSOR.test(next));
  if (Array.isArray(entries) && entries.length <= ENTRIES_MAX && isCursor) return { entries, next };
  throw new ConclaveError("unknown", "the answer at `history` is not from `routeApprovals`");
}
