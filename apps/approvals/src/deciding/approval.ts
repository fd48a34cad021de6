/**
 * A page must show a request exactly as it was signed, and its words are another agent's. This is the view model of one received request:
 * the public type `Approval`, which an approver's page renders.
 *
 * `shownOf` derives its fields from the stored record, and makes hidden characters visible. `functionsOf` builds its methods, which
 * validate their options and then call back into `list.ts`.
 */
import type { AgentAddress, EditSchema } from "@conclave/client";
import type { Disguise, Verdict } from "@conclave/client/app";
import {
  type ExtendedEndpoint,
  invalidOptions,
  isObject,
  optionCheck,
  type RequestPayload,
  tidyProse,
} from "@conclave/client/extension";
import type { Edit } from "@conclave/client/verify";
import {
  type ApprovalDecision,
  type ApprovalFile,
  type ApprovalTerms,
  decisionOf,
  fileOf,
  termsOf,
} from "../asking/result.js";
import { requestDisguises, requestWarning } from "../statements/rules/warnings.js";
import type { Choice } from "./received_requests.js";
import { changesIn, marked } from "./rules/marked.js";
import type { ApprovalStatus, DeliveredRequest } from "./rules/received.js";

/** How to reject. */
export interface RejectOptions {
  /** The person's own words. The asker reads them. If the decision counts, so do the other addressees and the receipt's readers. */
  readonly note?: string | undefined;
}

/** How to approve. */
export interface ApproveOptions extends RejectOptions {
  /** New values for keys of `editable`. A value that equals the request's, with or without the marks for hidden characters, is no edit. */
  readonly edit?: Edit | undefined;
}

/** A function takes this in place of its options when it is a click handler. @inline */
export interface ClickEvent {
  preventDefault(): void;
}

/**
 * A request for approval, which `<ApprovalCard>` shows. A page of your own must **show `asker`, `text`, `input`, the files' names and the
 * `warnings`:** the receipt says that the person approved all of them. Hidden characters are already marked in every text outside `signed`.
 * Times are by the asker's word, and the same on every device. The functions need no `this`, and also work on an older snapshot.
 */
export interface Approval extends ApprovalTerms {
  readonly asker: AgentAddress;
  /** `false` if the asker is neither in the option `from` nor known to this device. Anybody who can register can ask. */
  readonly isKnown: boolean;
  /** The keys of `input` that `approve` may change, each with its schema. It is empty if there are none. */
  readonly editable: { readonly [key: string]: EditSchema };
  readonly files: readonly ApprovalFile[];
  /** Sentences about hidden characters, letters that look like others, and similar tricks. An honest request has none. */
  readonly warnings: readonly string[];
  /** The name of each of the `warnings`, for an app that translates them. */
  readonly disguises: readonly Disguise[];
  /** The same fields exactly as they were signed, without marks. Show them only with `valueElement`. */
  readonly signed: Pick<Approval, keyof ApprovalTerms | "editable" | "files" | "decision" | "decisions" | "note">;
  readonly status: ApprovalStatus;
  /**
   * Whether the buttons work: the request is `open`, and has not appeared or moved in the last second. Disable them otherwise.
   *
   * This assumes that your page shows the requests in the order of the list.
   */
  readonly isReady: boolean;
  /** What this device has decided. */
  readonly decision: ApprovalDecision | undefined;
  /** The decisions that the outcome names. */
  readonly decisions: readonly ApprovalDecision[];
  /** The asker's note on a withdrawal. */
  readonly note: string | undefined;
  /** When the asker signed the outcome, by its own word. From then on, `receipt` needs no asker. */
  readonly decidedAt: number | undefined;
  /**
   * Resolves when the decision is stored, also offline. `status` then goes from `sending` to `sent`, and to the outcome. Safe to repeat.
   *
   * A device decides once, and cannot take its decision back. If the tab closes while the status is `sending`, the decision is sent
   * when the app is next opened. The signed decision, with its note and edit, may have 24,000 bytes divided by `need`.
   *
   * @throws {@link client!ConclaveError ConclaveError} `content-invalid` if the edit does not fit or can mislead, or the note is too long.
   * `idempotency-conflict` if this device has decided otherwise, or the request has ended. A retryable `resource-exhausted` if the request has
   * only just appeared or moved.
   */
  approve(options?: ApproveOptions | ClickEvent): Promise<void>;
  /** Like `approve`. One rejection ends the request for all its addressees. */
  reject(options?: RejectOptions | ClickEvent): Promise<void>;
  /**
   * Returns the file that `verifyApproval` checks. After a decision on this device, it waits up to 30 seconds for the outcome.
   *
   * With the option `history`, it has the date that the asker got for it. Otherwise it keeps the date of the first call.
   *
   * @throws {@link client!ConclaveError ConclaveError} `not-found` without an outcome.
   */
  receipt(): Promise<Blob>;
}

/** The callbacks with which `ApprovalList` carries out a request's methods. */
export interface Actions {
  decide(choice: Choice): Promise<void>;
  receipt(): Promise<Blob>;
}

/** The fields that follow from the stored record alone. */
export type Shown = Omit<Approval, "isKnown" | "status" | "isReady" | "approve" | "reject" | "receipt">;

const CHECKS = {
  approve: /* @__PURE__ */ optionCheck<ApproveOptions>({ edit: true, note: true }),
  reject: /* @__PURE__ */ optionCheck<RejectOptions>({ note: true }),
};

export function shownOf(
  endpoint: ExtendedEndpoint,
  { asker, delivered, own, endings: [ending] }: DeliveredRequest,
): Shown {
  const terms = termsOf(delivered.request);
  const { payload } = delivered.request.statement;
  const outcome = ending?.outcome.statement.payload;
  const disguises = requestDisguises(payload);
  const signed = {
    ...terms,
    decision: own && decisionOf(own.decision),
    decisions: ending?.decisions.map(decisionOf) ?? [],
    note: outcome?.note ?? undefined,
    editable: payload.editable ?? {},
    files: delivered.files.map((file) => fileOf(endpoint, file)),
  };
  return {
    ...marked({ ...signed, text: tidyProse(signed.text) }),
    signed,
    asker,
    warnings: disguises.map(requestWarning),
    disguises,
    decidedAt: outcome && Date.parse(outcome.at),
  };
}

export function functionsOf(
  request: RequestPayload,
  actions: Actions,
): Pick<Approval, "approve" | "reject" | "receipt"> {
  return {
    approve: async (options) => actions.decide(choiceOf(request, "approve", options)),
    reject: async (options) => actions.decide(choiceOf(request, "reject", options)),
    receipt: () => actions.receipt(),
  };
}

function choiceOf({ input }: RequestPayload, verdict: Verdict, given: ApproveOptions | ClickEvent | undefined): Choice {
  const isClick = typeof (given as Partial<ClickEvent> | undefined)?.preventDefault === "function";
  const options = (isClick ? undefined : given) as ApproveOptions | undefined;
  CHECKS[verdict](options);
  const { edit = {}, note = "" } = options ?? {};
  if (typeof note !== "string") throw invalidOptions("`note` is a text");
  if (!isObject(edit)) throw invalidOptions("`edit` is a plain object with new values for keys of `input`");
  return { verdict, edit: changesIn(edit, input), note: note || null };
}
