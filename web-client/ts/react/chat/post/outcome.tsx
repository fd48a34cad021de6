/** Draws what `rules/outcome.ts` says of a post, and tells the chat when a post is overdue. */
import type { ReactNode } from "react";
import type { Row, RowHeader } from "../../../conversations/rules/types.js";
import { useReadable } from "../../provider.js";
import type { Presenter } from "../presenter.js";
import { type OutcomeFacts, outcomeOf, overdueInMs } from "../rules/outcome.js";
import { timesOf } from "../rules/post.js";
import { useHasLasted } from "../use_has_lasted.js";

/** Whether a post is still uncertified after the usual time. Without this delay, a warning would flash at every post. */
export function useIsOverdue(row: RowHeader | undefined): boolean {
  const endpoint = useReadable();
  const isUncertified = endpoint !== undefined && row?.progress !== undefined;
  // Estimate: it only chooses what is shown.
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
  if ("members" in outcome) return show.words[outcome.kind](show.someNames(outcome.members));
  return show.words[outcome.kind];
}
