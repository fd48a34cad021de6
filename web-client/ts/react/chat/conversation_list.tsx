/**
 * `<ConversationList>` shows this device's conversations beside a `<Chat>`, each with its last post and its number of
 * unread posts.
 */
import { memo, type ReactNode, type RefObject, useRef, useState } from "react";
import { excerptWithDescriptions } from "../../rules/display/app_rendered_parts.js";
import type { Address, GroupAddress, Party } from "../../rules/types.js";
import { splitIntoSections } from "../../conversations/rules/list.js";
import { shouldLabelEarlierDevice } from "../../views/rules/device_switches.js";
import type { ConversationSummary } from "../../conversations/rules/types.js";
import { useConversations } from "../use_conversations.js";
import { useStableCallback } from "../use_stable_callback.js";
import { useGuardedText } from "./callback_guards.js";
import type { DescribeData } from "./post/app_cards.js";
import { Avatars, PartyNames, ConversationTitle } from "./party_names.js";
import { useIsOverdue } from "./post/post_status.js";
import type { ChatAppearance, ChatPresenter } from "./presenter.js";
import { injectStyles } from "./styles.js";
import { summaryStatus } from "./rules/list_item_status.js";
import { postTimes } from "./rules/post.js";
import { Alert, Button } from "./async_action.js";
import { useDraft } from "./composer/use_draft.js";
import { useIsUnchangedFor } from "./use_is_unchanged_for.js";
import { usePresenter } from "./use_presenter.js";

/**
 * The number of conversations shown initially and added by each "Show more". The list grows only on request, because
 * strangers can create any number of conversations.
 */
const ITEMS_PER_PAGE = 25;

/**
 * How long the selected conversation must have had unread posts before their number is shown. The open chat usually
 * marks a new post as read at once, so the badge would flash for each post.
 */
const BADGE_DELAY_MS = 500;

/** The props of {@link ConversationList}. */
export interface ConversationListProps extends ChatAppearance {
  /** The conversation to highlight. */
  readonly selected?: Address | null | undefined;
  /**
   * Called when the user selects a conversation, with the form of its address that all members share. Pass that address
   * to {@link Chat}.
   */
  readonly onSelect: (address: GroupAddress) => void;
  /** Returns a title to show above the members' names in a conversation's list item. It is neither sent nor signed. */
  readonly titleOf?: ((conversation: ConversationSummary) => string | undefined) | undefined;
  /** Returns a short description of a data part, for the preview of a conversation's last post. */
  readonly describeData?: DescribeData | undefined;
}

/** The app's callbacks for a list item, wrapped so that they cannot throw. */
interface SummaryCallbacks {
  readonly titleOf: (conversation: ConversationSummary) => string | undefined;
  readonly describeData: DescribeData;
}

/**
 * Renders a file name so that truncation shortens the stem and keeps the extension visible. Otherwise "offer.pdf….exe"
 * could pass for a document.
 */
function FileName({ name }: { readonly name: string }): ReactNode {
  const [stem, ending] = name.split(/(?=\.[^.]*$)/);
  return (
    <bdi className="conclave-preview-file" dir="ltr" translate="no">
      <span dir="auto">{stem}</span>
      {ending}
    </bdi>
  );
}

function LastMessagePreview({
  summary: { last, members },
  describeData,
  presenter,
}: Pick<SummaryItemProps, "summary" | "describeData" | "presenter">): ReactNode {
  if (last === undefined) return presenter.labels.noPosts;
  const author = last.mine ? presenter.labels.you : members.length > 1 && presenter.formatName(last.from);
  const text = excerptWithDescriptions(last, (data) => describeData(data, last.from));
  const fileName = text === "" ? last.fileName : undefined;
  return (
    <>
      {author && <bdi>{author}</bdi>}
      {author && ": "}
      {fileName === undefined ? <bdi>{text}</bdi> : <FileName name={fileName} />}
    </>
  );
}

interface SummaryItemProps extends SummaryCallbacks, Pick<ConversationListProps, "onSelect"> {
  readonly isSelected: boolean;
  readonly isEarlier: boolean;
  readonly summary: ConversationSummary;
  readonly presenter: ChatPresenter;
}

const SummaryItem = /* @__PURE__ */ memo(function LineItem({
  summary,
  isSelected,
  isEarlier,
  onSelect,
  titleOf,
  describeData,
  presenter,
}: SummaryItemProps): ReactNode {
  const { address, sharedAddress, members, last, unread } = summary;
  const { labels } = presenter;
  // Storing a post's files can fail while the user is viewing another conversation.
  const [{ failure }] = useDraft(address);
  const { unsentPost, postNeedingAuthor } = summary;
  const isUnsent = useIsOverdue(unsentPost) || unsentPost?.status === "failed";
  const hasUnsent = isUnsent || failure !== undefined || postNeedingAuthor?.errorCode !== undefined;
  const needsYou = useIsOverdue(postNeedingAuthor);
  const hasBadge = useIsUnchangedFor(unread > 0 ? address : undefined, isSelected ? BADGE_DELAY_MS : 0);
  const status = summaryStatus(summary, { hasUnsent, isEarlier, needsYou });
  // Omit a time that is only the author's claim, because a list item has no space to label it as such.
  const time = last && postTimes(last).time;
  const title = titleOf(summary);
  return (
    <li>
      <button
        type="button"
        className="conclave-summary"
        data-address={address}
        aria-current={isSelected || undefined}
        onClick={() => onSelect(sharedAddress)}
      >
        <Avatars parties={members} presenter={presenter} />
        {title && <ConversationTitle text={title} />}
        <PartyNames parties={members} presenter={presenter} />
        <span className="conclave-summary-time">
          {status === undefined ? time && presenter.formatTime(time) : <b>{labels[status]}</b>}
        </span>
        <span className="conclave-preview">
          {last?.isRetired && <b className="conclave-caution">{labels.retiredDevicePrefix} </b>}
          <LastMessagePreview summary={summary} describeData={describeData} presenter={presenter} />
        </span>
        {hasBadge && (
          <span className="conclave-badge">
            {unread}
            <span> {labels.unread}</span>
          </span>
        )}
      </button>
    </li>
  );
});

interface ConversationListSectionProps extends SummaryCallbacks, Pick<ConversationListProps, "selected" | "onSelect"> {
  readonly summaries: readonly ConversationSummary[];
  readonly label: string;
  readonly listRef: RefObject<HTMLUListElement | null>;
  readonly limit: number;
  readonly setLimit: (limit: number) => void;
  readonly isLoading: boolean;
  readonly presenter: ChatPresenter;
}

function ConversationListSection({
  summaries,
  label,
  listRef,
  limit,
  setLimit,
  isLoading,
  selected,
  onSelect,
  titleOf,
  describeData,
  presenter,
}: ConversationListSectionProps): ReactNode {
  function showMore(): void {
    // The pressed button may disappear, so move the focus to the last item.
    listRef.current?.querySelector<HTMLElement>("li:last-child > button")?.focus();
    setLimit(limit + ITEMS_PER_PAGE);
  }

  return (
    <>
      <ul ref={listRef} className="conclave-items" aria-label={label} aria-busy={isLoading}>
        {summaries.map((summary) => (
          <SummaryItem
            key={summary.address}
            summary={summary}
            isEarlier={shouldLabelEarlierDevice(summary, summaries)}
            isSelected={selected === summary.address || selected === summary.sharedAddress}
            onSelect={onSelect}
            titleOf={titleOf}
            describeData={describeData}
            presenter={presenter}
          />
        ))}
      </ul>
      {summaries.length >= limit && <Button label={presenter.labels.moreConversations} onPress={showMore} />}
    </>
  );
}

interface CollapsedSectionProps extends Pick<ConversationListProps, "onSelect"> {
  readonly label: string;
  readonly items: readonly { readonly sharedAddress: GroupAddress; readonly members: readonly Party[] }[];
  readonly presenter: ChatPresenter;
}

/** Lists blocked or hidden conversations by name only. Their posts may be evidence, so they remain accessible. */
function CollapsedSection({ label, items, onSelect, presenter }: CollapsedSectionProps): ReactNode {
  if (items.length === 0) return null;
  return (
    <details>
      <summary className="conclave-hint">{label}</summary>
      <ul className="conclave-items conclave-buttons">
        {items.map(({ members, sharedAddress }) => (
          <li key={sharedAddress}>
            <Button label={presenter.formatShortNames(members)} onPress={() => onSelect(sharedAddress)} />
          </li>
        ))}
      </ul>
    </details>
  );
}

/**
 * Lists this device's conversations, newest first, followed by those started by strangers. A conversation appears once
 * it has its first post. The list must be inside a {@link ConclaveProvider}, and includes its own styles.
 *
 * @example
 * ```tsx
 * const [address, setAddress] = useState<Address>();
 * return (
 *   <>
 *     <ConversationList selected={address} onSelect={setAddress} />
 *     <Chat address={address} onSelect={setAddress} />
 *   </>
 * );
 * ```
 */
export function ConversationList(props: ConversationListProps): ReactNode {
  const presenter = usePresenter(props);
  const { labels } = presenter;
  const [limit, setLimit] = useState(ITEMS_PER_PAGE);
  const { conversations, invitations, blocked, hidden, isLoading, error } = useConversations({ limit });
  const { known, strangers } = splitIntoSections(conversations, limit);
  const knownList = useRef<HTMLUListElement>(null);
  const strangersList = useRef<HTMLUListElement>(null);
  const goToStrangers = (): void => strangersList.current?.querySelector("button")?.focus();

  const onSelect = useStableCallback(props.onSelect);
  const titleOf = useGuardedText("titleOf", props.titleOf);
  const describeData = useGuardedText("describeData", props.describeData);
  const { selected, className = "" } = props;
  const isEmpty = conversations.length + blocked.length + hidden.length === 0 && error === undefined;
  const shared = { limit, setLimit, isLoading, selected, onSelect, titleOf, describeData, presenter };
  const blockedItems = blocked.map(({ member, sharedAddress }) => ({ members: [member], sharedAddress }));
  const hasBoth = known.length > 0 && strangers.length > 0;
  return (
    <div ref={injectStyles} className={`conclave-conversations ${className}`}>
      {error && <Alert text={labels.error(error)} />}
      {isEmpty && <p className="conclave-hint">{isLoading ? labels.loading : labels.noConversations}</p>}
      {/* Invitations are listed last and may be scrolled out of view, so this button jumps to them. It takes up the
          same space above the known conversations however many invitations there are. */}
      {hasBoth && invitations > 0 && <Button label={labels.invitations(invitations)} onPress={goToStrangers} />}
      <ConversationListSection {...shared} summaries={known} listRef={knownList} label={labels.conversations} />
      {hasBoth && <p className="conclave-hint">{labels.fromStrangers}</p>}
      {strangers.length > 0 && (
        <ConversationListSection
          {...shared}
          summaries={strangers}
          listRef={strangersList}
          label={labels.fromStrangers}
        />
      )}
      <CollapsedSection label={labels.hiddenGroups} items={hidden} onSelect={onSelect} presenter={presenter} />
      <CollapsedSection label={labels.blockedMembers} items={blockedItems} onSelect={onSelect} presenter={presenter} />
    </div>
  );
}
