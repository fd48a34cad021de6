/**
 * The scrolling part of a chat: the posts in order, the button that loads older posts, and the dividers for gaps and
 * new posts.
 */
import { type KeyboardEvent, type ReactNode, useMemo } from "react";
import type { AgentAddress } from "../../../rules/types.js";
import { partyOfMember } from "../../../conversations/rules/membership.js";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import type { ConversationActions } from "../../../views/types.js";
import { useGuardedCallback } from "../callback_guards.js";
import type { Signer } from "../post/post.js";
import type { ChatPresenter } from "../presenter.js";
import type { Thread } from "../rules/card_replies.js";
import { isProposed, type PendingPostBannerInfo, type PostStatusContext } from "../rules/post_status.js";
import { Button } from "../async_action.js";
import { PostGroup, useItems, useRowGroups } from "./post_group.js";
import { useScrollToPost } from "./use_scroll_to_post.js";
import type { ReadProgressState } from "./use_read_progress.js";

interface TimelineProps {
  readonly own: AgentAddress | undefined;
  readonly view: ConversationSnapshot & ConversationActions;
  /** Whether no post can be certified in this chat, however long the user waits. */
  readonly isFinal: boolean;
  readonly noticed: PendingPostBannerInfo;
  readonly reading: ReadProgressState;
  /** The thread of each row by its hash, or `undefined` if the app neither renders nor describes data parts. */
  readonly threads: ReadonlyMap<string, Thread> | undefined;
  readonly renderDetails: ((row: Row) => ReactNode) | undefined;
  readonly renderAfter: ((row: Row) => ReactNode) | undefined;
  readonly presenter: ChatPresenter;
}

export function Timeline({ own, view, isFinal, reading, threads, presenter, ...props }: TimelineProps): ReactNode {
  const renderDetails = useGuardedCallback("renderDetails", props.renderDetails);
  const renderAfter = useGuardedCallback("renderAfter", props.renderAfter);
  const { rows, hasOlder, isLoading, error } = view;
  const { scroller } = reading;
  const { labels, witnesses } = presenter;
  const members = useMemo((): Signer[] => {
    const all = view.members.map((one) => ({ agent: one.agent, party: partyOfMember(one), isOwn: one.agent === own }));
    return all.sort((one, other) => Number(other.isOwn) - Number(one.isOwn));
  }, [view.members, own]);
  const outcomeFacts = useMemo(
    () => ({ own, members: view.members, witnesses, isFinal }),
    [own, view.members, witnesses, isFinal],
  );
  // Only uncertified posts receive the facts about banners and proposals, in objects of their own, so that a change to
  // either does not re-render every post.
  const { namesAwaited, asksToComeBack } = props.noticed;
  const waitingFacts = useMemo(
    () => ({ ...outcomeFacts, noticed: { namesAwaited, asksToComeBack } }),
    [outcomeFacts, namesAwaited, asksToComeBack],
  );
  const queuedFacts = useMemo(() => ({ ...waitingFacts, isQueued: true }), [waitingFacts]);
  const hasProposal = rows.some(isProposed);
  function statusContextFor({ progress }: Row): PostStatusContext {
    if (progress === undefined) return outcomeFacts;
    return hasProposal && progress.stage === "sent" ? queuedFacts : waitingFacts;
  }

  const onGoTo = useScrollToPost(view, scroller);
  const environment = useMemo(
    () => ({ members, scroller, onGoTo, renderDetails, presenter }),
    [members, scroller, onGoTo, renderDetails, presenter],
  );
  const groups = useRowGroups(rows);
  const asides = props.renderAfter ? rows.map((row) => renderAfter(row)) : [];
  const items = useItems(rows, (row, index) => {
    const isFirstNew = row.key === reading.firstNew;
    return {
      row,
      isChanged: view.changedRows.includes(row.key),
      continues: rows[index - 1]?.author === row.author && !isFirstNew && !row.followsGap && !asides[index - 1],
      isLast: index === rows.length - 1,
      statusContext: statusContextFor(row),
      thread: threads?.get(row.hash),
      quoted: typeof row.quotation === "object" ? threads?.get(row.quotation.hash)?.row : undefined,
      isFirstNew,
      aside: asides[index],
    };
  });

  function onKeyDown(event: KeyboardEvent): void {
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    if (step === undefined) return;
    const receipts = [...event.currentTarget.querySelectorAll<HTMLElement>(".conclave-receipt")];
    const at = receipts.findIndex((receipt) => receipt === event.target);
    if (at === -1 || receipts[at + step] === undefined) return;
    event.preventDefault();
    scroller?.goToPost(at + step);
  }
  // Jump to the end instantly. The browser would animate the scroll, and every post that flew past would count as seen.
  function onEndKey(event: KeyboardEvent): void {
    const isEnd = event.key === "End" || (event.key === "ArrowDown" && event.metaKey);
    const isInField = (event.target as Element).matches("input, select, :read-write");
    if (!isEnd || isInField || event.shiftKey || event.defaultPrevented) return;
    event.preventDefault();
    scroller?.stickToEnd();
  }
  // The pressed button may disappear, so move the focus first.
  const withTimelineFocus = (act: () => void) => () => (scroller?.focus(), act());

  return (
    <div className="conclave-timeline">
      <div
        ref={reading.ref}
        className="conclave-scroller"
        role="log"
        tabIndex={0}
        onKeyDown={onEndKey}
        aria-busy={isLoading || reading.isLoadingUnread}
        aria-label={labels.posts}
        aria-description={labels.keyboardHelp}
      >
        <div>
          {hasOlder && <Button label={labels.showOlder} onPress={withTimelineFocus(() => void view.loadOlder())} />}
          {!hasOlder && !error && !view.isHidden && view.unregistered.length === 0 && (
            <p className="conclave-hint">{isLoading ? labels.loading : labels.conversationStart}</p>
          )}
          {/* This is not an `<ol>`, which must contain its items directly. */}
          <div role="list" className="conclave-items" onKeyDown={onKeyDown}>
            {groups.map(({ id, start, end }) => (
              <PostGroup key={id} items={items.slice(start, end)} environment={environment} />
            ))}
          </div>
        </div>
      </div>
      {reading.unseenBelow > 0 && (
        <Button
          label={labels.newPosts(reading.unseenBelow)}
          onPress={withTimelineFocus(() => scroller?.stickToEnd())}
          isPrimary
        />
      )}
    </div>
  );
}
