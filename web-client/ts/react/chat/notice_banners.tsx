/** Renders the banners that `rules/notice_banners.ts` selects, each with its action buttons. */
import type { ReactNode } from "react";
import type { ConversationActions } from "../../views/types.js";
import { useConnection } from "../provider.js";
import type { ChatPresenter } from "./presenter.js";
import type { Notice } from "./rules/notice_banners.js";
import { Alert, Button, useAsyncAction } from "./async_action.js";
import type { ReadProgressState } from "./timeline/use_read_progress.js";

/**
 * Returns a banner's text, excluding the `comeBackOnline` sentence that asks the user to bring this device online
 * again.
 */
function noticeText(notice: Notice, presenter: ChatPresenter): string | undefined {
  const { labels } = presenter;
  switch (notice.kind) {
    case "error":
      return labels.error(notice.error);
    case "invitation": {
      const text = labels.invitation(presenter.formatName(notice.from));
      return notice.isWaiting ? `${text} ${labels.acceptToReply}` : text;
    }
    case "newDevice":
      return labels.newDevice(presenter.formatName(notice.from));
    case "waitingForMembers":
      return labels.waitingForMembers(
        presenter.formatPeople(notice.members),
        notice.since === undefined ? undefined : presenter.formatTime(notice.since),
        notice.enough,
      );
    case "postsUncertified":
      return labels.postsUncertified(presenter.formatName(notice.from), notice.rows.length);
    case "comeBackOnline":
      return undefined;
    case "changedKey":
    case "memberStorageFull":
    case "membersRetired":
    case "certificationStopped":
    case "membersSwitchedDevice":
    case "membersLeftBehind":
    case "agentsNotFound":
      return labels[notice.kind](presenter.formatNames(notice.members));
    default:
      return labels[notice.kind];
  }
}

/**
 * Returns a banner's React key. `comeBackOnline` turns into `waitingForMembers` after a few seconds, so the two share
 * an element and screen readers announce only the added sentence.
 */
function noticeKey(notice: Notice): string {
  if (notice.kind === "newDevice") return notice.device;
  return notice.kind === "comeBackOnline" ? "waitingForMembers" : notice.kind;
}

interface NoticeActions extends ConversationActions, Pick<ReadProgressState, "goToMissed" | "dismissMissed"> {
  /** Switches to a new conversation with the members' current devices. `undefined` if the chat cannot offer one. */
  readonly startAgain: ((signal: AbortSignal) => Promise<void>) | undefined;
}

type NoticeButton = readonly [label: string, act: (signal: AbortSignal) => Promise<void>];

function noticeButtons(
  notice: Notice,
  actions: NoticeActions,
  retry: () => void,
  { labels }: ChatPresenter,
): NoticeButton[] {
  switch (notice.kind) {
    case "error":
      return notice.canRetry ? [[labels.retry, async () => retry()]] : [];
    case "invitation":
      return [
        [labels.accept, actions.accept],
        [labels.block, actions.block],
      ];
    case "newDevice":
      return [[labels.accept, () => actions.acceptDevice(notice.device)]];
    case "onRetiredDevice":
    case "membersSwitchedDevice":
    case "membersLeftBehind":
    case "membersRetired":
    case "certificationStopped":
      return actions.startAgain ? [[labels.startNewConversation, actions.startAgain]] : [];
    case "blocked":
      return [[labels.unblock, actions.accept]];
    case "groupHidden":
      return [[labels.unhide, actions.unhide]];
    case "groupMuted":
      return [[labels.unmute, actions.unmute]];
    case "storageLimitReached":
      return [[labels.raiseLimit, actions.accept]];
    case "olderUnreadPosts":
    case "skippedUnreadPosts": {
      const goTo: NoticeButton = [
        labels.goToUnseen,
        notice.kind === "olderUnreadPosts" ? actions.loadOlder : actions.goToMissed,
      ];
      return notice.canDismiss ? [goTo, [labels.markRead, actions.dismissMissed]] : [goTo];
    }
    case "postsUncertified": {
      // The banner stays for as long as the first post does, so that one goes last.
      const setAside = async (): Promise<void> => {
        for (const row of notice.rows.toReversed()) await actions.setAside(row);
      };
      return [[labels.setAside, setAside]];
    }
    case "newerPostsExist":
      return [[labels.showNewest, () => actions.openAt()]];
    default:
      return [];
  }
}

interface NoticesProps {
  readonly notices: readonly Notice[];
  readonly actions: NoticeActions;
  /**
   * Called when a banner's button is pressed. The button is about to disappear, so the handler must move the keyboard
   * focus.
   */
  readonly onChoose: () => void;
  readonly presenter: ChatPresenter;
}

export function Notices({ notices, actions, onChoose, presenter }: NoticesProps): ReactNode {
  const { retry } = useConnection();
  const { isBusy, failure, run } = useAsyncAction(presenter);
  // The live region stays mounted even when empty, so that screen readers announce the next banner.
  return (
    <div className="conclave-notices" aria-live="polite">
      {notices.map((notice) => {
        const { kind } = notice;
        const choices = noticeButtons(notice, actions, retry, presenter);
        const text = noticeText(notice, presenter);
        const comeBack =
          "posts" in notice && notice.posts > 0 ? presenter.labels.comeBackOnline(notice.posts) : undefined;
        return (
          <div key={noticeKey(notice)} className="conclave-notice" data-kind={kind} data-needs-you={comeBack && true}>
            <p role={kind === "error" ? "alert" : undefined}>
              {text && <span>{text}</span>}
              {text && comeBack && " "}
              {comeBack && <span>{comeBack}</span>}
            </p>
            {kind === "invitation" && notice.preview !== undefined && (
              <p>
                {presenter.labels.invitationPreview} <bdi>{notice.preview}</bdi>
              </p>
            )}
            {choices.length > 0 && (
              <div className="conclave-buttons">
                {choices.map(([label, act]) => (
                  <Button key={label} label={label} onPress={() => (onChoose(), run(act))} isDisabled={isBusy} />
                ))}
              </div>
            )}
          </div>
        );
      })}
      <Alert text={failure} />
    </div>
  );
}
