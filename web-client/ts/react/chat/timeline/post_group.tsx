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
  one === other || (one.isFirstNew === other?.isFirstNew && one.aside === other.aside && isSamePost(one, other));

/**
 * Returns an item for each row, reusing the unchanged ones. If each render kept thousands of new objects alive, the
 * browser would soon have to collect the garbage of the whole page.
 */
export function useItems(
  rows: readonly Row[],
  toItem: (row: Row, index: number) => TimelineItem,
): readonly TimelineItem[] {
  const committed = useRef<readonly TimelineItem[]>([]);
  // oxlint-disable-next-line react/refs -- An earlier item is used only in place of an equal one.
  const items = rows.map((row, index) => {
    const item = toItem(row, index);
    const kept = committed.current[index];
    return kept && isSameItem(item, kept) ? kept : item;
  });
  useLayoutEffect(() => void (committed.current = items));
  return items;
}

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
