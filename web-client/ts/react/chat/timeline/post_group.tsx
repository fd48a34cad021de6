/** Renders one group of a chat's rows (see `rules/row_groups.ts`): its posts, dividers and remarks. */
import { Fragment, memo, type ReactNode, useMemo, useRef } from "react";
import type { Row } from "../../../conversations/rules/types.js";
import { useLayoutEffect } from "../../use_layout_effect.js";
import { AppErrorBoundary } from "../callback_guards.js";
import { isSamePost, type PostEnvironment, PostItem, type PostState } from "../post/post.js";
import { groupRows, NO_GROUPS, type RowGroup } from "../rules/row_groups.js";

/** Returns the groups of `rows`. A row stays in its group from one render to the next. */
export function useRowGroups(rows: readonly Row[]): readonly RowGroup[] {
  const committed = useRef(NO_GROUPS);
  // oxlint-disable-next-line react/refs -- The groups must match those in the document, which only a commit changes.
  const grouped = useMemo(() => groupRows(committed.current, rows), [rows]);
  useLayoutEffect(() => void (committed.current = grouped), [grouped]);
  return grouped.groups;
}

/** A post, and what the timeline shows around it. */
export interface TimelineItem extends PostState {
  /** Whether the "New" divider is above the post. */
  readonly isFirstNew: boolean;
  /** The app's remark below the post, from `renderAfter`. */
  readonly aside: ReactNode;
}

interface PostGroupProps {
  readonly items: readonly TimelineItem[];
  readonly environment: PostEnvironment;
}

const isSameItem = (one: TimelineItem, other: TimelineItem | undefined): boolean =>
  one.isFirstNew === other?.isFirstNew && one.aside === other.aside && isSamePost(one, other);

const isSameGroup = (one: PostGroupProps, other: PostGroupProps): boolean =>
  one.environment === other.environment &&
  one.items.length === other.items.length &&
  one.items.every((item, index) => isSameItem(item, other.items[index]));

export const PostGroup = /* @__PURE__ */ memo(function PostGroup({ items, environment }: PostGroupProps): ReactNode {
  const { labels } = environment.presenter;
  return (
    <div className="conclave-group">
      {items.map((item) => (
        <Fragment key={item.row.key}>
          {item.row.followsGap && (
            <div role="listitem" className="conclave-gap">
              {labels.gapDivider}
            </div>
          )}
          {item.isFirstNew && (
            <div role="listitem" className="conclave-first-new">
              {labels.unreadDivider}
            </div>
          )}
          <PostItem post={item} environment={environment} />
          {Boolean(item.aside) && (
            <AppErrorBoundary prop="renderAfter" resetKey={item.row}>
              <div role="listitem" className="conclave-aside">
                {item.aside}
              </div>
            </AppErrorBoundary>
          )}
        </Fragment>
      ))}
    </div>
  );
}, isSameGroup);
