/** The scrolling part of a chat: its posts in their order, the button for older ones, and the marks of what is new. */
import { Fragment, type KeyboardEvent, type ReactNode, useMemo } from "react";
import type { AgentAddress } from "../../rules/types.js";
import { partyOfMember } from "../../conversations/rules/membership.js";
import type { ConversationSnapshot, Row } from "../../conversations/rules/types.js";
import type { ConversationActions } from "../../conversations/types.js";
import { PostItem, type Signer } from "./post.js";
import type { Presenter } from "./presenter.js";
import { withRelations } from "./rules/post.js";
import { Button } from "./task.js";
import type { ReadProgressState } from "./use_read_progress.js";

interface TimelineProps {
  readonly own: AgentAddress | undefined;
  readonly view: ConversationSnapshot & ConversationActions;
  readonly progress: ReadProgressState;
  readonly renderDetails: ((row: Row) => ReactNode) | undefined;
  readonly renderAfter: ((row: Row) => ReactNode) | undefined;
  readonly show: Presenter;
}

export function Timeline({ own, view, progress, renderDetails, renderAfter, show }: TimelineProps): ReactNode {
  const { rows, hasOlder, isLoading, error } = view;
  const { scroller } = progress;
  const { words } = show;
  const members = useMemo((): Signer[] => {
    const all = view.members.map((one) => ({ agent: one.agent, party: partyOfMember(one), isOwn: one.agent === own }));
    return all.sort((one, other) => Number(other.isOwn) - Number(one.isOwn));
  }, [view.members, own]);

  const asides = rows.map((row) => renderAfter?.(row));
  const related = useMemo(() => withRelations(rows), [rows]);
  const items = related.map(({ row, repliedTo, isCrossed }, index) => {
    const isFirstNew = row.key === progress.firstNew;
    return (
      <Fragment key={row.key}>
        {isFirstNew && <li className="conclave-first-new">{words.firstNew}</li>}
        <PostItem
          row={row}
          repliedTo={repliedTo}
          isCrossed={isCrossed}
          isReplaced={progress.isReplaced(row)}
          continues={rows[index - 1]?.author === row.author && !isFirstNew && !asides[index - 1]}
          isLast={index === rows.length - 1}
          members={members}
          scroller={scroller}
          renderDetails={renderDetails}
          show={show}
        />
        {Boolean(asides[index]) && <li className="conclave-aside">{asides[index]}</li>}
      </Fragment>
    );
  });

  function onKeyDown(event: KeyboardEvent): void {
    const receipts = [...event.currentTarget.querySelectorAll<HTMLElement>(".conclave-receipt")];
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    const at = receipts.findIndex((receipt) => receipt === event.target);
    const next = step === undefined || at === -1 ? undefined : receipts[at + step];
    if (next === undefined) return;
    event.preventDefault();
    next.focus({ preventScroll: true });
    scroller?.reveal(next.closest("li") ?? next);
  }
  // The pressed button may go.
  const andFocus = (act: () => void) => () => (scroller?.focus(), act());

  return (
    <div className="conclave-timeline">
      <div
        ref={progress.ref}
        className="conclave-scroller"
        role="log"
        tabIndex={0}
        aria-busy={isLoading}
        aria-label={words.posts}
        aria-description={words.postsKeys}
      >
        <div>
          {hasOlder && <Button label={words.older} onPress={andFocus(() => void view.loadOlder())} />}
          {!hasOlder && !error && <p className="conclave-hint">{isLoading ? words.loading : words.beginning}</p>}
          <ol className="conclave-items" onKeyDown={onKeyDown}>
            {items}
          </ol>
        </div>
      </div>
      {progress.unseen > 0 && (
        <Button label={words.newPosts(progress.unseen)} onPress={andFocus(() => scroller?.follow())} isPrimary />
      )}
    </div>
  );
}
