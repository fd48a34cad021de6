/**
 * The *asker*, the agent that requests an approval, could claim an outcome that nobody has decided. So one rule says how an outcome follows
 * from decisions. The asker uses `decisionProblem` and `outcomeOf` to end a request. A device and the checker of a receipt use
 * `outcomeProblem` to test the asker's word.
 */
import type { JsonValue } from "@conclave/client";
import {
  canonicalBytes,
  canonicalJson,
  type DecisionPayload,
  encodeContent,
  isEqual,
  type OutcomePayload,
  type RequestPayload,
} from "@conclave/client/extension";
import type { Edit } from "@conclave/client/verify";
import type { Checked } from "./check.js";
import { compile } from "./edit_schema.js";
import { deadlineOf, timeOf } from "./times.js";
import { addedDisguise, requestDisguises } from "./warnings.js";

type Request = Checked<RequestPayload>;
type Decision = Checked<DecisionPayload>;

/** The verified statements of an approval that has ended. They may not belong together: see {@link outcomeProblem}. */
export interface Ended {
  readonly request: Request;
  /** In the order in which the outcome names them. */
  readonly decisions: readonly Decision[];
  readonly outcome: Checked<OutcomePayload>;
}

/**
 * - `other-request`: the decision names another request.
 * - `addressee`: its signer was not asked.
 * - `late`: it approves, and its own time is after the deadline. A rejection counts whatever its time.
 * - `edit`: the request does not allow its edit.
 */
export type DecisionProblem = "other-request" | "addressee" | "late" | "edit";

/**
 * Those of a decision, and:
 *
 * - `other-asker`: the outcome has another card (the Registry's certificate of its signer) than the request.
 * - `other-decisions`: it does not name exactly these decisions.
 * - `outcome`: it does not follow from them, or from its own time.
 */
export type OutcomeProblem = DecisionProblem | "other-asker" | "other-decisions" | "outcome";

/** The bytes that the outcome's post has for all its decisions. */
const DECISIONS_BYTES_MAX = 24_000;

/** The most bytes of one decision for this request, as canonical JSON with its card. */
export const decisionBytesMax = ({ need }: RequestPayload): number => Math.floor(DECISIONS_BYTES_MAX / need);

/** Returns the request's input with the edit applied. */
export const inputAfter = ({ input }: RequestPayload, edit: Edit | null | undefined): JsonValue =>
  edit ? { ...(input as Edit), ...edit } : input;

/** A check can compare each value in an edit with each value in the schemas. */
const COMPARISONS_MAX = 250_000;

const countValues = (value: unknown): number =>
  typeof value === "object"
    ? Object.values(value ?? {}).reduce((sum: number, member) => sum + countValues(member), 1)
    : 1;

/** Says why an edit makes a receipt invalid; `undefined` if each value is new, and fits its schema. */
export function editMismatch(
  { editable, input }: Pick<RequestPayload, "editable" | "input">,
  edit: Edit,
): string | undefined {
  if (countValues(editable) * countValues(edit) > COMPARISONS_MAX)
    return "the edit has too many values for its schemas";
  for (const [key, value] of Object.entries(edit)) {
    const path = `edit/${key}`;
    if (!Object.hasOwn(editable ?? {}, key)) return `${path} is not editable`;
    if (isEqual((input as Edit)[key], value)) return `${path} is not changed`;
    try {
      const problem = compile(editable?.[key])(value, path);
      if (problem !== undefined) return problem;
    } catch {
      // Expected: the error of `compile` for an unsupported schema.
      return `${path} has a schema that this release does not support`;
    }
  }
  return undefined;
}

/** Says why the asker must not count an edit: it would make the receipt invalid, or add a warning to it. */
export function editProblem(request: RequestPayload, edit: Edit): string | undefined {
  const added = addedDisguise(edit, requestDisguises(request));
  return editMismatch(request, edit) ?? (added && `the edit has text that can mislead (${added})`);
}

/** Says why a decision makes a receipt invalid. */
function mismatch({ hash, statement }: Request, decision: Decision): DecisionProblem | undefined {
  const { to, expiresAt } = statement.payload;
  const { request, by, at, verdict, edit } = decision.statement.payload;
  if (request !== hash) return "other-request";
  if (!to.includes(by)) return "addressee";
  if (verdict === "approve" && at > expiresAt) return "late";
  return editMismatch(statement.payload, edit ?? {}) === undefined ? undefined : "edit";
}

/** A peer can sign values that `send` refuses, such as 2^60. The asker could then never post an outcome that names the decision. */
function canBeCarried(request: RequestPayload, { statement }: Decision): boolean {
  try {
    encodeContent([statement]);
    return canonicalBytes(statement).length <= decisionBytesMax(request);
  } catch {
    // Expected: `content-invalid`, which is the answer.
    return false;
  }
}

/** Says why the asker must not count a decision. `uncarriable` means that the outcome's post could not carry it. */
export function decisionProblem(request: Request, decision: Decision): DecisionProblem | "uncarriable" | undefined {
  const asked = request.statement.payload;
  const { edit } = decision.statement.payload;
  const problem = mismatch(request, decision);
  if (problem !== undefined) return problem;
  if (edit !== null && editProblem(asked, edit) !== undefined) return "edit";
  return canBeCarried(asked, decision) ? undefined : "uncarriable";
}

/**
 * Returns the outcome that follows from decisions, with those that it names; `undefined` while the request stays open.
 *
 * @param decisions in the order in which the asker read them, none with a {@link decisionProblem}.
 */
export function outcomeOf(
  request: Request,
  decisions: readonly Decision[],
): { readonly outcome: "approved" | "edited" | "rejected"; readonly decisions: readonly Decision[] } | undefined {
  const rejection = decisions.find(({ statement }) => statement.payload.verdict === "reject");
  if (rejection !== undefined) return { outcome: "rejected", decisions: [rejection] };
  const { need } = request.statement.payload;
  const deciders = decisions.map(({ statement }) => statement.payload.by);
  const counted = decisions.filter(({ statement }, index) => deciders.indexOf(statement.payload.by) === index);
  if (counted.length < need) return undefined;
  // Only a request that needs one approval is editable.
  return { outcome: counted[0]?.statement.payload.edit ? "edited" : "approved", decisions: counted.slice(0, need) };
}

/**
 * Returns the time to sign in an outcome. The asker's clock can step back, but an outcome must not be older than its request, or than
 * the card of a decision. The result is after the deadline only if `now` is.
 */
export function outcomeTime(request: Request, decisions: readonly Decision[], now: number): number {
  const earliest = Math.max(timeOf(request), ...decisions.map(({ registered }) => Date.parse(registered)));
  return Math.max(now, Math.min(earliest, deadlineOf(request)));
}

/** Says why an outcome is false; `undefined` if it follows from its decisions. */
export function outcomeProblem({ request, decisions, outcome }: Ended): OutcomeProblem | undefined {
  const said = outcome.statement.payload;
  if (said.request !== request.hash) return "other-request";
  if (canonicalJson(outcome.statement.card) !== canonicalJson(request.statement.card)) return "other-asker";
  if (said.decisions.join() !== decisions.map(({ hash }) => hash).join()) return "other-decisions";
  const problem = decisions.map((decision) => mismatch(request, decision)).find(Boolean);
  if (problem !== undefined) return problem;
  if (said.at < request.statement.payload.at) return "outcome";
  const due =
    said.at > request.statement.payload.expiresAt
      ? { outcome: "expired", decisions: [] }
      : (outcomeOf(request, decisions) ?? { outcome: "withdrawn", decisions: [] });
  return due.outcome === said.outcome && due.decisions.length === decisions.length ? undefined : "outcome";
}

/** An outcome, with the decisions that it names. */
export interface Ending {
  readonly outcome: Checked<OutcomePayload>;
  readonly decisions: readonly Checked<DecisionPayload>[];
}
