/**
 * The Worker refuses a wrong call for approvals before it wakes the agent's object. So this file parses the method, the address and the
 * headers into plain data, and says which role may make the call. `docs/approvals.openapi.yaml` describes the calls.
 */
import { ConclaveError } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import {
  type BodyLabel,
  bodyLabelOf,
  invalidOptions,
  isParty,
  JSON_BYTES_MAX,
  OBJECT_FILE_BYTES_MAX,
  parametersOf,
  wholeNumber,
  wrongMethod,
} from "@conclave/client/extension";
import { RECEIPT_BYTES_MAX } from "../../statements/rules/receipt.js";
import { STATUSES } from "../../statements/rules/status.js";

/** The largest file, with room for the JSON and the parts' headers. */
const FORM_BYTES_MAX = OBJECT_FILE_BYTES_MAX + 1_048_576;

/** An entry has its receipt as a JSON string, which can double it, and its files. */
const ENTRY_BYTES_MAX = 2 * RECEIPT_BYTES_MAX + JSON_BYTES_MAX;

/** Proxies often end a silent connection after a minute. */
const WAIT_SECONDS_MAX = 50;
const PAGE_MAX = 100;
const CURSOR = /^[\w/-]{1,128}$/;

export interface ListCall {
  readonly kind: "list";
  readonly status: (typeof STATUSES)[number] | undefined;
  readonly to: Party | undefined;
  readonly since: number | undefined;
  readonly until: number | undefined;
  readonly limit: number;
  readonly after: string | undefined;
}

/** The calls by which the operator's commands copy, restore and erase the receipt store. */
export type ReceiptCall =
  | { readonly kind: "copy"; readonly to: Party | undefined; readonly after: string | undefined }
  | { readonly kind: "restore"; readonly body: BodyLabel }
  | { readonly kind: "restoring"; readonly body: BodyLabel }
  | { readonly kind: "erase"; readonly body: BodyLabel };

export type ApprovalsCall =
  | { readonly kind: "request"; readonly waitMs: number; readonly body: BodyLabel }
  | { readonly kind: "find"; readonly waitMs: number; readonly key: string }
  | { readonly kind: "withdraw"; readonly body: BodyLabel }
  | ListCall
  | ReceiptCall;

/** Every `AgentObject` answers `health` itself. */
export type Call = ApprovalsCall | { readonly kind: "health" };

/** A `caller` reaches only the requests that came over HTTP. The `operator` reads all requests of the agent, and cannot ask. */
export type Role = "caller" | "operator";

const CALLS_OF: Record<Role, readonly Call["kind"][]> = {
  caller: ["find", "list", "request", "withdraw"],
  operator: ["find", "list", "health", "copy", "restore", "restoring", "erase"],
};

export const mayMake = (role: Role, { kind }: Call): boolean => CALLS_OF[role].includes(kind);

/** Returns which of the API's paths this is. Any other path is the app's. */
export function resourceOf({ pathname }: URL): string | undefined {
  const match = /^\/conclave\/approvals(\/find|\/withdraw|\/health|\/receipts|\/restoring|\/erase)?\/?$/.exec(pathname);
  return match ? (match[1] ?? "/") : undefined;
}

/** @throws `invalid-options`, `too-large`, or `unimplemented` for another method. */
export function parseCall(method: string, url: URL, headers: Headers): Call {
  switch (`${method} ${resourceOf(url)}`) {
    case "POST /":
      return {
        kind: "request",
        waitMs: waitMsOf(parametersOf(url, "wait").wait),
        body: bodyLabelOf(headers, { formBytesMax: FORM_BYTES_MAX }),
      };
    case "GET /find": {
      const { key = "", wait } = parametersOf(url, "key", "wait");
      return { kind: "find", key, waitMs: waitMsOf(wait) };
    }
    case "POST /withdraw":
      parametersOf(url);
      return { kind: "withdraw", body: bodyLabelOf(headers) };
    case "GET /":
      return parseList(url);
    case "GET /receipts": {
      const { to, after } = parametersOf(url, "to", "after");
      return { kind: "copy", to: parseTo(to), after: parseCursor(after) };
    }
    case "POST /receipts":
      parametersOf(url);
      return { kind: "restore", body: bodyLabelOf(headers, { jsonBytesMax: ENTRY_BYTES_MAX }) };
    case "POST /restoring":
      parametersOf(url);
      return { kind: "restoring", body: bodyLabelOf(headers) };
    case "GET /health":
      parametersOf(url);
      return { kind: "health" };
    case "POST /erase":
      parametersOf(url);
      return { kind: "erase", body: bodyLabelOf(headers) };
    default:
      throw wrongMethod(method, url);
  }
}

function parseList(url: URL): ListCall {
  const { to, after, ...given } = parametersOf(url, "status", "to", "since", "until", "limit", "after");
  const status = STATUSES.find((one) => one === given.status);
  if (status !== given.status) throw invalidOptions(`\`status\` is one of: ${STATUSES.join(", ")}`);
  return {
    kind: "list",
    status,
    to: parseTo(to),
    since: wholeNumber("since", given.since, 0, Number.MAX_SAFE_INTEGER),
    until: wholeNumber("until", given.until, 0, Number.MAX_SAFE_INTEGER),
    limit: wholeNumber("limit", given.limit, 1, PAGE_MAX) ?? PAGE_MAX,
    after: parseCursor(after),
  };
}

function parseTo(to: string | undefined): Party | undefined {
  if (to === undefined || isParty(to)) return to;
  throw new ConclaveError("invalid-address", "`to` is `user:ID` or `agent:NAME`");
}

/** @throws `invalid-options` */
export function parseCursor(after: string | undefined): string | undefined {
  if (after === undefined || CURSOR.test(after)) return after;
  throw invalidOptions("`after` is the `next` of the previous page");
}

const waitMsOf = (text: string | undefined): number => (wholeNumber("wait", text, 0, WAIT_SECONDS_MAX) ?? 0) * 1_000;
