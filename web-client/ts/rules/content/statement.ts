/**
 * Any history can have the posts of an approval, and every reader must recognise them and show the same words. So the client knows the
 * forms of its three signed *statements*: request, decision and outcome. Start at `parseStatement`.
 * `apps/approvals/docs/receipt-format.md` has the same facts for other implementations.
 * Only `@conclave/approvals` signs or verifies a statement.
 */
import { isAgent, userIdOf } from "../addresses.js";
import type { GeneralJws } from "../evidence/certified.js";
import type { AgentAddress, JsonValue, UserAddress } from "../types.js";
import { canonicalBytes, isJson } from "./canonical.js";
import { CONTENT_BYTES_MAX } from "./encode.js";
import { type Field, FILE_FACTS, type Form, has, is32Bytes, isKey, isList, matching, wrongField } from "./fields.js";
import { isObject } from "./json.js";

/** Somebody who asks or decides: a user, or a program that is no user's device. */
export type Party = UserAddress | AgentAddress;

/** How a request for approval has ended. */
export type ApprovalOutcome = "approved" | "edited" | "rejected" | "withdrawn" | "expired";

/** What an addressee can decide. */
export type Verdict = "approve" | "reject";

/** The new values of the keys of `input` that an approver has changed. */
export type Edit = { readonly [key: string]: JsonValue };

/** A file that a request names. Its name and type are the asker's words. */
export interface NamedFile {
  readonly name: string;
  readonly type: string;
  /** In bytes. */
  readonly size: number;
  /** In hexadecimal. */
  readonly sha256: string;
}

/** What every statement says. */
interface Common {
  readonly version: 1;
  /** The signer's clock, as `Date.toISOString` writes it. Such times compare as texts. */
  readonly at: string;
  /** The user of the signing device, or the signing agent if it is no device. */
  readonly by: Party;
}

/** What an asker signs. */
export interface RequestPayload extends Common {
  readonly kind: "request";
  /** The asker's name for the approval. */
  readonly key: string;
  /** 1 to {@link ADDRESSEES_MAX} addressees, sorted, without the asker. */
  readonly to: readonly Party[];
  /** How many of them must approve: 1 to {@link NEED_MAX}. */
  readonly need: number;
  readonly text: string;
  readonly input: JsonValue;
  /** A schema for each key of `input` that an approver may change. Never empty, and only with a `need` of 1. */
  readonly editable: { readonly [key: string]: EditSchema } | null;
  readonly files: readonly NamedFile[];
  readonly expiresAt: string;
  /** 16 random bytes in base64url, so that the hash hides the text. */
  readonly salt: string;
}

/** What an addressee signs. */
export interface DecisionPayload extends Common {
  readonly kind: "decision";
  /** The request's hash. */
  readonly request: string;
  readonly verdict: Verdict;
  /** Never empty, and only with `approve`. */
  readonly edit: Edit | null;
  readonly note: string | null;
}

/** What the asker signs at the end, with the request's card. */
export interface OutcomePayload extends Common {
  readonly kind: "outcome";
  /** The request's hash. */
  readonly request: string;
  readonly outcome: ApprovalOutcome;
  /** The hashes of the decisions that counted. */
  readonly decisions: readonly string[];
  readonly note: string | null;
}

/** What any statement says. */
export type Payload = RequestPayload | DecisionPayload | OutcomePayload;

/** The payload of one kind. */
export type PayloadOf<Kind extends Payload["kind"]> = Extract<Payload, { readonly kind: Kind }>;

/** A well-formed statement. Its signatures may be false. */
export interface Statement<Said extends Payload = Payload> {
  /** The signer's card, from the Registry. */
  readonly card: GeneralJws;
  readonly payload: Said;
  /** A compact JWS over the canonical JSON of `payload`, without that payload. */
  readonly jws: string;
}

/** The most addressees of a request. */
export const ADDRESSEES_MAX = 32;

/** The most approvals that a request can need. The outcome's post must carry them all. */
export const NEED_MAX = 6;

/** The most levels of arrays and objects in a statement. A post may have 64, and a statement is inside one. */
export const STATEMENT_DEPTH_MAX = 48;

/** Every way in which an approval can end. */
export const OUTCOMES: readonly ApprovalOutcome[] = ["approved", "edited", "rejected", "withdrawn", "expired"];

/** Writes milliseconds since the epoch as the time of a statement. */
export const isoTime = (ms: number): string => new Date(ms).toISOString();

/** Whether a value is a real time from 1970 to 9999, as {@link isoTime} writes it. */
export const isIsoTime = (value: unknown): value is string =>
  matching(/^\d{4}-/)(value) && Date.parse(value as string) >= 0 && isoTime(Date.parse(value as string)) === value;

/** Whether a value is the address of a user or an agent. */
export const isParty = (value: unknown): value is Party => isAgent(value) || userIdOf(value) !== undefined;

const isText = (value: unknown): boolean => typeof value === "string";
const isNote: Field = (value) => value === null || isText(value);
const isFilled = (value: unknown): value is Edit => isObject(value) && Object.keys(value).length > 0;

const isSalt = /* @__PURE__ */ matching(/^[\w-]{21}[AQgw]$/);

const COMMON: Form = { kind: isText, version: (value) => value === 1, at: isIsoTime, by: isParty };

const PAYLOADS: Readonly<Record<Payload["kind"], Form>> = {
  request: {
    ...COMMON,
    key: isKey,
    to: (to, { by }) =>
      isList(to, 1, ADDRESSEES_MAX, isParty) && to.every((one, index) => one !== by && one > (to[index - 1] ?? "")),
    need: (need, { to }) =>
      Number.isInteger(need) && Number(need) >= 1 && Number(need) <= Math.min(NEED_MAX, (to as Party[]).length),
    text: isText,
    input: (value) => value !== undefined,
    editable: (editable, { need, input }) =>
      editable === null ||
      (need === 1 &&
        isObject(input) &&
        isFilled(editable) &&
        Object.entries(editable).every(([key, schema]) => Object.hasOwn(input, key) && isObject(schema))),
    files: (files) => isList(files, 0, Infinity, has(FILE_FACTS)),
    expiresAt: isIsoTime,
    salt: isSalt,
  },
  decision: {
    ...COMMON,
    request: is32Bytes,
    verdict: (value) => value === "approve" || value === "reject",
    edit: (edit, { verdict }) => edit === null || (verdict === "approve" && isFilled(edit)),
    note: isNote,
  },
  outcome: {
    ...COMMON,
    request: is32Bytes,
    outcome: (value) => OUTCOMES.includes(value as ApprovalOutcome),
    decisions: (hashes) => isList(hashes, 0, NEED_MAX, is32Bytes),
    note: isNote,
  },
};

const isBase64url = /* @__PURE__ */ matching(/^[\w-]+$/);

const STATEMENT: Form = {
  card: has({
    payload: isBase64url,
    signatures: (list) => isList(list, 1, 1, has({ protected: isBase64url, signature: isBase64url })),
  }),
  payload: (payload) => invalidField(payload) === undefined,
  jws: matching(/^[\w-]+\.\.[\w-]+$/),
};

/** Returns the name of a payload's first field that is unknown, missing or invalid. */
export function invalidField(payload: unknown): string | undefined {
  const kind = isObject(payload) && payload["kind"];
  if (typeof kind !== "string" || !Object.hasOwn(PAYLOADS, kind)) return "kind";
  return wrongField(payload as object, PAYLOADS[kind as Payload["kind"]]);
}

/** Returns `value` if it is exactly a statement, of this `kind` if one is given. It never throws for parsed JSON. */
export function parseStatement<Kind extends Payload["kind"]>(
  value: unknown,
  kind?: Kind,
): Statement<PayloadOf<Kind>> | undefined {
  if (!isJson(value, STATEMENT_DEPTH_MAX) || !has(STATEMENT)(value)) return undefined;
  const statement = value as Statement<PayloadOf<Kind>>;
  const isKind = kind === undefined || statement.payload.kind === kind;
  return isKind && canonicalBytes(value).length <= CONTENT_BYTES_MAX ? statement : undefined;
}

/**
 * What the new value of an editable key must fit.
 *
 * It is a JSON Schema with only these keywords: `type`, `enum`, `const`, `anyOf`, `properties`, `required`, `additionalProperties`,
 * `items`, `minItems`, `maxItems`, `minLength`, `maxLength`, `minimum`, `maximum`, `title`, `description` and `$schema`.
 */
export type EditSchema = { readonly [keyword: string]: JsonValue };
