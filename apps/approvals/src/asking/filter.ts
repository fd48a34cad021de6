/**
 * Approvals are listed from the endpoint's own store or, in a Durable Object, from its SQL tables of receipts. Both must select the same
 * ones. So both use this filter, made from the options of `listApprovals`.
 */
import type { Party } from "@conclave/client/app";
import { END_OF_TIME, invalidOptions, optionCheck } from "@conclave/client/extension";
import { STATUSES } from "../statements/rules/status.js";
import type { AskedApproval } from "./result.js";
import { parseParty, parseTime } from "./terms.js";

/** Which approvals to list. A time is a `Date`, or milliseconds since the epoch. */
export interface ListApprovalsOptions {
  /** Only those that were asked at or after this time. */
  readonly since?: number | Date | undefined;
  /** Only those that were asked before this time. */
  readonly until?: number | Date | undefined;
  readonly status?: AskedApproval["status"] | undefined;
  /** Only those that have this addressee. */
  readonly to?: Party | undefined;
}

const checkOptions = /* @__PURE__ */ optionCheck<ListApprovalsOptions>({
  since: true,
  until: true,
  status: true,
  to: true,
});

export class Filter {
  /** In milliseconds since the epoch. The caller reads only this range of its index. */
  readonly since: number;
  readonly until: number;
  readonly status: ListApprovalsOptions["status"];
  readonly to: Party | undefined;

  /** @throws `invalid-options` or `invalid-address`. */
  constructor(options: ListApprovalsOptions) {
    checkOptions(options);
    const { since = 0, until, status, to } = options;
    this.since = parseTime("since", since);
    this.until = until === undefined ? END_OF_TIME : parseTime("until", until);
    if (status !== undefined && !STATUSES.includes(status))
      throw invalidOptions(`\`status\` is one of: ${STATUSES.join(", ")}`);
    this.status = status;
    this.to = to === undefined ? undefined : parseParty("to", to);
  }

  /** Returns the approval if it has the wanted status and addressee. */
  apply(approval: AskedApproval | undefined): AskedApproval | undefined {
    const { status = approval?.status, to } = this;
    return approval?.status === status && (to === undefined || approval?.to.includes(to)) ? approval : undefined;
  }
}
