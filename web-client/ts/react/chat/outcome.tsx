/** Draws what `rules/outcome.ts` says of a post, and tells the chat when a post is overdue. */
import { type ReactNode, useEffect, useState } from "react";
import type { Row, RowHeader } from "../../conversations/rules/types.js";
import { useReadable } from "../provider.js";
import type { Presenter } from "./presenter.js";
import { type OutcomeFacts, outcomeOf, overdueInMs } from "./rules/outcome.js";
import { timesOf } from "./rules/post.js";

/** Whether a post is still uncertified after the usual time. Without this delay, a warning would flash at every post. */
export function useIsOverdue(row: RowHeader | undefined): boolean {
  const endpoint = useReadable();
  const [overdueKey, setOverdueKey] = useState<string>();
  const key = row?.progress && row.key;
  const since = row && timesOf(row).time;
  useEffect(() => {
    if (key === undefined || endpoint === undefined) return undefined;
    // Estimate: it only chooses what is shown.
    return endpoint.clock.startTimer(() => setOverdueKey(key), overdueInMs(endpoint.now(), since));
  }, [endpoint, key, since]);
  if (key === undefined || endpoint === undefined) return false;
  // Estimate: as above. An old post is overdue at its first render.
  return key === overdueKey || overdueInMs(endpoint.now(), since) === 0;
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
