/**
 * The `<Chat>` component, which assembles the header, timeline, banners and composer. A chat that can become evidence
 * must show everything in a post, and sign only for what its user has seen. That is easy to get wrong, so the library
 * renders the conversation instead of leaving it to each app.
 */
import { type ReactNode, type Ref, useId, useMemo } from "react";
import type { Address, AgentAddress, GroupAddress } from "../../rules/types.js";
import type { Row } from "../../conversations/rules/types.js";
import { useSession } from "../provider.js";
import { useConversation } from "../use_conversations.js";
import { AutoDownloadsProvider } from "./post/auto_downloads.js";
import { CardsProvider, type DataCard, type DescribeData } from "./post/app_cards.js";
import { type PostText, RenderTextContext } from "./post/formatted_text.js";
import { OutboxProvider } from "./post/outbox_controls.js";
import { SavedFilesProvider } from "./post/saved_files.js";
import { Composer } from "./composer/composer.js";
import { Header } from "./header.js";
import { Notices } from "./notice_banners.js";
import type { ChatAppearance, ChatPresenter } from "./presenter.js";
import { injectStyles } from "./styles.js";
import { asNonEmptyString } from "./rules/app_callbacks.js";
import { buildThreads } from "./rules/card_replies.js";
import {
  isPermanentlyClosed,
  pendingNoticeInfo,
  selectNotices,
  shouldOfferBlock,
  shouldOfferHide,
  composerMode,
} from "./rules/notice_banners.js";
import { findWitnesses } from "./rules/witnesses.js";
import { Alert } from "./async_action.js";
import { Timeline } from "./timeline/timeline.js";
import { useReplaceConversation } from "./use_replace_conversation.js";
import { useChatState } from "./use_chat_state.js";
import { type AttachFiles, useFileDrop } from "./composer/use_file_drop.js";
import { usePresenter } from "./use_presenter.js";
import { useReadProgress } from "./timeline/use_read_progress.js";
import { useSendUntilRendered } from "./composer/use_send_until_rendered.js";

/** The props of {@link Chat}. */
export interface ChatProps extends ChatAppearance {
  /**
   * The conversation to show: `agent:NAME`, or the `group:` address that {@link app!addressWith addressWith} returns.
   * Without an address, the chat prompts the user to choose a conversation.
   */
  readonly address: Address | null | undefined;
  /**
   * Called with the address of a new conversation that the user has chosen to start, which you should pass back as
   * `address`. If this is set, the chat offers a new conversation when a member has moved to another device or has
   * retired their device, which includes an earlier device of the current user. All other members take part with the
   * same devices as before.
   */
  readonly onSelect?: ((address: GroupAddress) => void) | undefined;
  /** A title to show above the members' names. It is not sent, signed or included in exports. */
  readonly title?: string | undefined;
  /**
   * Whether to show the conversation as ended. The posts and the export remain available, but the message field is
   * hidden. Other members are not notified.
   */
  readonly isEnded?: boolean | undefined;
  /**
   * Whether your app expects this conversation, so that the chat accepts an invitation to it without asking. **Set it
   * only if your app chose or checked the members,** because anyone can put an address in a link or in the list. It
   * applies to this conversation alone: the members stay strangers until the user writes to them.
   *
   * It never lifts a block. The user is still asked if a member's key has changed, if a device is unaccepted, retired
   * or suspended, or if accepting fails.
   */
  readonly isExpected?: boolean | undefined;
  /**
   * The members that only sign and store the posts. The header and the statuses then name just the people, and a toggle
   * in the header says who else can read the posts. A witness is still named on its own posts, in warnings and in a
   * post's expanded details. Devices, and agents that are not members, are ignored.
   */
  readonly witnesses?: readonly AgentAddress[] | undefined;
  /** Whether to focus the message field when a conversation opens. Ignored on touch screens. */
  readonly autoFocus?: boolean | undefined;
  /**
   * The URL of the page that verifies exported files, such as `/conclave/verify/`. It must be on this origin. If set,
   * the export panel links to it.
   */
  readonly verifyUrl?: string | undefined;
  /** Your own buttons, shown at the end of the header. */
  readonly children?: ReactNode;
  /** Content to show between the posts and the message field. */
  readonly footer?: ReactNode;
  /**
   * Renders a post's data part as a custom card. If it returns nothing or throws, the chat shows the JSON instead. It
   * is called only for the first 12 parts of a post, and never for a post with the `spoofing` mark (misleading content,
   * such as hidden characters). To use hooks, return a component.
   */
  readonly renderData?: ((card: DataCard) => ReactNode) | undefined;
  /**
   * Renders a post's text part with custom formatting, such as Markdown. If it returns nothing or throws, the chat
   * shows the plain text instead. The post keeps its marks, and a "Signed text" toggle below your version reveals the
   * plain text. Like `renderData`, it is called only for the first 12 parts of a post, and never for a post with the
   * `spoofing` mark.
   *
   * This package includes no Markdown parser, because Markdown can hide words that the author signed:
   * `[a]: # (Plus 500 a month.)` renders as nothing. **Format only the text of authors that you trust,** such as your
   * own agent.
   *
   * @example
   * ```tsx
   * const renderText = ({ text, row }: PostText) => row.from === "agent:shop" && <Markdown>{text}</Markdown>;
   * ```
   */
  readonly renderText?: ((text: PostText) => ReactNode) | undefined;
  /**
   * Returns a short description of a post's data part, for use in quotations, unsent replies and the post's screen
   * reader label.
   */
  readonly describeData?: DescribeData | undefined;
  /** Renders extra content below a post when the user expands the post's signature details. */
  readonly renderDetails?: ((row: Row) => ReactNode) | undefined;
  /**
   * Renders a remark after a post, such as "The parcel was sent". The remark is not part of the history or the export.
   */
  readonly renderAfter?: ((row: Row) => ReactNode) | undefined;
}

/**
 * Shows one conversation and lets the user write in it. It must be inside a {@link ConclaveProvider}, and includes its
 * own styles.
 *
 * It fills its parent's height, or is about 32rem tall if the parent sets none. A post is marked as read once it has
 * been on screen. Drafts are kept and uploads continue while the user views another conversation. The chat opens at the
 * first unread post, loading up to 500 posts to reach it. Older ones stay unread, and a banner offers to load them.
 *
 * It also works under jsdom and happy-dom, but they have no screen, so no post counts as seen and replies in your tests
 * get a mark.
 *
 * @example
 * ```tsx
 * <Chat address="agent:shop" />
 * ```
 */
export function Chat(props: ChatProps): ReactNode {
  const { address, className = "", children } = props;
  const [{ error }, { lastAddress: own }] = useSession((state) => state);
  const presenter = usePresenter(props, findWitnesses(props.witnesses, address, own));
  const { labels } = presenter;
  const { effect, attachRef, handlers } = useFileDrop();
  return (
    <div ref={injectStyles} className={`conclave-chat ${className}`} {...handlers}>
      {address === undefined || address === null ? (
        <div className="conclave-placeholder">
          {error ? <Alert text={labels.error(error)} /> : labels.chooseConversation}
          {children}
        </div>
      ) : (
        // The key remounts the component, so no state carries over from one conversation to the next.
        <Conversation
          key={`${own} ${address}`}
          {...props}
          address={address}
          own={own}
          attachRef={attachRef}
          presenter={presenter}
        />
      )}
      {effect && (
        <div className="conclave-drop" data-effect={effect}>
          <span>{effect === "copy" ? labels.dropHere : labels.cannotDropFiles}</span>
        </div>
      )}
    </div>
  );
}

interface ConversationProps extends ChatProps {
  readonly address: Address;
  readonly own: AgentAddress | undefined;
  readonly attachRef: Ref<AttachFiles | undefined>;
  readonly presenter: ChatPresenter;
}

function Conversation(props: ConversationProps): ReactNode {
  const { address, own, presenter, isEnded: isEndedByApp = false, isExpected = false, autoFocus = false } = props;
  const { witnesses } = presenter;
  const view = useConversation(address);
  const reading = useReadProgress(view);
  const { scroller, isLoadingUnread, missed, goToMissed, dismissMissed, getShown } = reading;
  const send = useSendUntilRendered(reading.send, view.rows);
  const facts = useChatState(address, own, isExpected, { view, witnesses, isEndedByApp, isLoadingUnread, missed });
  const notices = selectNotices(facts);
  // The app's custom cards (see `renderData`) and the message field share these props for sending posts.
  const sender = { address, writing: composerMode(facts), getShown, send };
  const keepFocus = (): void => scroller?.focus();
  const loadOlder = (): Promise<void> => view.loadOlder().then(() => scroller?.goToPost(0));
  const startAgain = useReplaceConversation(view.members, props.onSelect);
  const titleId = useId();
  const usesData = (props.renderData ?? props.describeData) !== undefined;
  const threads = useMemo(() => (usesData ? buildThreads(view.rows) : undefined), [usesData, view.rows]);
  return (
    <div role="group" aria-labelledby={titleId}>
      <Header
        view={view}
        title={asNonEmptyString(props.title)}
        titleId={titleId}
        canBlock={shouldOfferBlock(facts)}
        canHide={shouldOfferHide(facts)}
        verifyUrl={props.verifyUrl}
        keepFocus={keepFocus}
        presenter={presenter}
      >
        {props.children}
      </Header>
      <AutoDownloadsProvider view={view}>
        <CardsProvider {...sender} view={view} renderData={props.renderData} describeData={props.describeData}>
          <RenderTextContext.Provider value={props.renderText}>
            <SavedFilesProvider address={address} view={view}>
              <OutboxProvider {...sender} view={view} keepFocus={keepFocus}>
                <Timeline
                  own={own}
                  view={view}
                  isFinal={isPermanentlyClosed(facts)}
                  noticed={pendingNoticeInfo(notices, view)}
                  reading={reading}
                  threads={threads}
                  renderDetails={props.renderDetails}
                  renderAfter={props.renderAfter}
                  presenter={presenter}
                />
              </OutboxProvider>
            </SavedFilesProvider>
          </RenderTextContext.Provider>
        </CardsProvider>
      </AutoDownloadsProvider>
      <Notices
        notices={notices}
        actions={{ ...view, loadOlder, startAgain, goToMissed, dismissMissed }}
        onChoose={keepFocus}
        presenter={presenter}
      />
      {props.footer}
      {own !== undefined && view.error?.code !== "invalid-address" && (
        <Composer
          {...sender}
          onSubmit={reading.onPostSent}
          attachRef={props.attachRef}
          autoFocus={autoFocus}
          presenter={presenter}
        />
      )}
    </div>
  );
}
