/** `<ConversationList>` shows this device's conversations beside a `<Chat>`, each with its last post and its number of unread posts. */
import { createElement as h, type ReactNode, useRef, useState } from "react";
import { markHidden } from "../../rules/content/hidden.js";
import type { Address, GroupAddress } from "../../rules/types.js";
import type { BlockedConversation, ConversationSummary, Row } from "../../conversations/rules/types.js";
import { useConversations } from "../use_conversations.js";
import { type ChatAppearance, type Presenter, usePresenter } from "./presenter.js";
import { withStyles } from "./styles.js";
import { shortened, timesOf } from "./rules/post.js";
import { alertOf, button } from "./task.js";
import { useDraft } from "./use_draft.js";

/** Strangers choose how many conversations there are, so the list grows only on request. */
const LINES_PER_PAGE = 25;
const PREVIEW_LENGTH_MAX = 80;

/** The props of {@link ConversationList}. */
export interface ConversationListProps extends ChatAppearance {
  /** The conversation to highlight. */
  readonly selected?: Address | null | undefined;
  /** Gets the address in the form that is the same for all members. Pass it to {@link Chat}. */
  readonly onSelect: (address: GroupAddress) => void;
}

function previewOf(last: Row | undefined, isGroup: boolean, show: Presenter): ReactNode {
  if (last === undefined) return show.words.noPosts;
  const author = last.mine ? show.words.you : isGroup && show.name(last.from);
  const text = shortened(last.text || markHidden(last.files[0]?.name ?? ""), PREVIEW_LENGTH_MAX);
  return h("span", {}, author && h("bdi", {}, author), author && ": ", h("bdi", {}, text));
}

function markOf({ isEnded, isInvitation }: ConversationSummary, { words }: Presenter): string | undefined {
  if (isEnded) return words.isEnded;
  return isInvitation ? words.isInvitation : undefined;
}

interface LineProps extends Pick<ConversationListProps, "selected" | "onSelect"> {
  readonly summary: ConversationSummary;
  readonly show: Presenter;
}

function Line({ summary, selected, onSelect, show }: LineProps): ReactNode {
  const { address, sharedAddress, members, last, unread } = summary;
  const { words } = show;
  // An upload can fail while the person looks at another conversation.
  const hasFailed = useDraft(address)[0].unsent.some(({ state }) => state.kind === "failed");
  const mark = hasFailed ? words.notSent : markOf(summary, show);
  // A line has no room to say that a date is only its author's word.
  const time = last && timesOf(last).time;
  const props = {
    type: "button",
    className: "conclave-line",
    "data-address": address,
    "aria-current": selected === address || selected === sharedAddress || undefined,
    onClick: () => onSelect(sharedAddress),
  };
  const content = [
    show.faces(members),
    show.parties(members),
    h("span", { className: "conclave-when" }, mark === undefined ? time && show.time(time) : h("b", {}, mark)),
    h("span", { className: "conclave-last" }, previewOf(last, members.length > 1, show)),
    unread > 0 && h("span", { className: "conclave-badge" }, unread, h("span", {}, ` ${words.unread}`)),
  ];
  return h("li", {}, h("button", props, ...content));
}

/** A blocked person's posts may be evidence, so they stay within reach, behind a closed disclosure. */
function blockedList(
  blocked: readonly BlockedConversation[],
  onSelect: ConversationListProps["onSelect"],
  show: Presenter,
): ReactNode {
  const buttons = blocked.map(({ member, sharedAddress }) =>
    h(
      "li",
      { key: sharedAddress },
      button(show.name(member), () => onSelect(sharedAddress)),
    ),
  );
  const summary = h("summary", { className: "conclave-hint" }, show.words.blockedMembers);
  return h("details", {}, summary, h("ul", { className: "conclave-items conclave-buttons" }, buttons));
}

/**
 * Lists this device's conversations, the newest first, with strangers' invitations. It needs a {@link ConclaveProvider} above it, and
 * brings its own styles. A conversation is listed from its first post on.
 *
 * @example
 * ```tsx
 * const [address, setAddress] = useState<Address>();
 * return <><ConversationList selected={address} onSelect={setAddress} /><Chat address={address} /></>;
 * ```
 */
export function ConversationList(props: ConversationListProps): ReactNode {
  const show = usePresenter(props);
  const { words } = show;
  const [limit, setLimit] = useState(LINES_PER_PAGE);
  const { conversations, blocked, isLoading, error } = useConversations({ limit });
  const list = useRef<HTMLElement | null>(null);
  function showMore(): void {
    // The pressed button will go.
    list.current?.querySelector<HTMLElement>("li:last-child > button")?.focus();
    setLimit(limit + LINES_PER_PAGE);
  }

  const { selected, onSelect, className = "" } = props;
  const lines = conversations.map((summary) => h(Line, { key: summary.address, summary, selected, onSelect, show }));
  const isEmpty = lines.length + blocked.length === 0 && error === undefined;
  return h(
    "div",
    { ref: withStyles, className: `conclave-conversations ${className}` },
    error !== undefined && alertOf(words.error(error)),
    isEmpty && h("p", { className: "conclave-hint" }, isLoading ? words.loading : words.noConversations),
    h(
      "ul",
      { ref: list, className: "conclave-items", "aria-label": words.conversations, "aria-busy": isLoading },
      lines,
    ),
    lines.length >= limit && button(words.moreConversations, showMore),
    blocked.length > 0 && blockedList(blocked, onSelect, show),
  );
}
