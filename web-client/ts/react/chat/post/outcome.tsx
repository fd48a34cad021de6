/** Renders a post's certification status as computed by `rules/outcome.ts`, and tracks when a post becomes overdue. */
import type { ReactNode } from "react";
import type { Row, RowHeader } from "../../../conversations/rules/types.js";
import { useReadable } from "../../provider.js";
import type { Presenter } from "../presenter.js";
import { type OutcomeFacts, outcomeOf, overdueInMs } from "../rules/outcome.js";
import { timesOf } from "../rules/post.js";
import { useHasLasted } from "../use_has_lasted.js";

/**
 * Returns whether a post is still uncertified after the time that certification usually takes. Without this delay, a
 * warning would flash for every post.
 */
export function useIsOverdue(row: RowHeader | undefined): boolean {
  const endpoint = useReadable();
  const isUncertified = endpoint !== undefined && row?.progress !== undefined;
  // Estimate: `now()` may only approximate the server's clock, which is acceptable because it only affects what is
  // displayed.
  const delayMs = isUncertified ? overdueInMs(endpoint.now(), timesOf(row).time) : Infinity;
  return useHasLasted(isUncertified ? row.key : undefined, delayMs);
}

interface OutcomeProps {
  readonly row: Row;
  readonly facts: OutcomeFacts;
  readonly show: Presenter;
}

export function OutcomeText({ row, facts, show }: OutcomeProps): ReactNode {
  const outcome = outcomeOf(row, facts, useIsOverdue(row));
  if ("members" in outcome) return show.labels[outcome.kind](show.someNames(outcome.members));
  return show.labels[outcome.kind];
}
