/**
 * Renders a post's certification status as computed by `rules/post_status.ts`, and tracks when a post becomes overdue.
 */
import type { ReactNode } from "react";
import type { Row, RowHeader } from "../../../conversations/rules/types.js";
import { useReadableEndpoint } from "../../provider.js";
import type { ChatPresenter } from "../presenter.js";
import { type PostStatusContext, postDisplayStatus, overdueInMs } from "../rules/post_status.js";
import { postTimes } from "../rules/post.js";
import { useIsUnchangedFor } from "../use_is_unchanged_for.js";

/**
 * Returns whether a post is still uncertified after the time that certification usually takes. Without this delay, a
 * warning would flash for every post.
 */
export function useIsOverdue(row: RowHeader | undefined): boolean {
  const endpoint = useReadableEndpoint();
  const isUncertified = endpoint !== undefined && row?.progress !== undefined;
  // Estimate: `now()` may only approximate the server's clock, which is acceptable because it only affects what is
  // displayed.
  const delayMs = isUncertified ? overdueInMs(endpoint.now(), postTimes(row).time) : Infinity;
  return useIsUnchangedFor(isUncertified ? row.key : undefined, delayMs);
}

interface PostStatusTextProps {
  readonly row: Row;
  readonly facts: PostStatusContext;
  readonly presenter: ChatPresenter;
}

export function PostStatusText({ row, facts, presenter }: PostStatusTextProps): ReactNode {
  const outcome = postDisplayStatus(row, facts, useIsOverdue(row));
  if ("members" in outcome) return presenter.labels[outcome.kind](presenter.formatPeople(outcome.members));
  return presenter.labels[outcome.kind];
}
