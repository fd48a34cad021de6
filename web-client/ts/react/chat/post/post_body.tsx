/**
 * Renders a post's content and its marks (notes and warnings on how it could be misread), as computed by
 * `buildPostDisplay`. It does not decide which marks a post gets, so the chat follows the same rules as the
 * verification report for an exported history.
 */
import { type ReactNode, useContext } from "react";
import type { PostMark } from "../../../rules/display/types.js";
import type { AgentAddress, Party } from "../../../rules/types.js";
import type { Row } from "../../../conversations/rules/types.js";
import { QuotedText } from "./app_cards.js";
import { RenderTextContext } from "./formatted_text.js";
import { PartyNames } from "../party_names.js";
import { Parts } from "./parts.js";
import type { ChatPresenter } from "../presenter.js";
import type { Thread } from "../rules/card_replies.js";

/**
 * Returns the CSS class for a mark (a note or warning shown beside a post). Notes are only hints, because as alerts
 * they would teach users to ignore alerts. So is `unchecked` on an uncertified post: after time offline, the newest
 * posts are shown first, and what their authors had seen cannot be checked until the earlier posts arrive. The
 * strongest style is for the warnings that a post may have been replaced.
 */
function markClassName({ kind, isWarning }: PostMark, { status }: Row): string {
  if (!isWarning || (kind === "unchecked" && status !== "certified")) return "conclave-hint";
  return kind === "other-posts" || kind === "missing" ? "conclave-alert" : "conclave-caution";
}

interface PostBodyProps {
  readonly row: Row;
  readonly thread: Thread | undefined;
  readonly quoted: Row | undefined;
  readonly members: readonly { readonly agent: AgentAddress; readonly party: Party; readonly isOwn: boolean }[];
  /** Scrolls to the post with this hash. */
  readonly onGoTo: (hash: string) => void;
  readonly presenter: ChatPresenter;
}

function Quote({ row: { quotation }, quoted, members, onGoTo, presenter }: PostBodyProps): ReactNode {
  const { labels } = presenter;
  if (quotation === "not-shown") return <p className="conclave-quote">{labels.replyNotShown}</p>;
  if (quotation === undefined || quotation.isRightAbove) return null;
  const author = members.find(({ agent }) => agent === quotation.author);
  return (
    <blockquote className="conclave-quote">
      <button type="button" onClick={() => onGoTo(quotation.hash)}>
        <u>{labels.inReplyTo(quotation.number)}</u>{" "}
        {author?.isOwn ? (
          <b>{labels.you}</b>
        ) : (
          <PartyNames parties={[author?.party ?? quotation.author]} presenter={presenter} />
        )}
      </button>
      <QuotedText quotation={quotation} row={quoted} presenter={presenter} />
    </blockquote>
  );
}

/**
 * Renders a post's bubble and its marks (notes and warnings on how it could be misread). Everything that the author
 * wrote is inside the bubble and the marks are outside, so no text can imitate a mark.
 */
export function PostBody(props: PostBodyProps): ReactNode {
  const { row, thread, members, presenter } = props;
  const author = row.mine ? undefined : presenter.formatName(row.from);
  const formatsText = useContext(RenderTextContext) !== undefined;
  // Deduplicate the post's warnings by their text, because different `spoofing` marks can have the
  // same wording.
  const marks = new Map(row.marks.map((mark) => [presenter.labels.mark(mark, author), mark]));
  return (
    <>
      <div className="conclave-bubble">
        <Quote {...props} />
        {/* Keyed by hash, because a dishonest author can replace a post's files and app cards until it is
            certified. This device's own post gets its hash only when it leaves the outbox. */}
        <Parts
          key={members.some(({ agent, isOwn }) => isOwn && agent === row.author) ? row.postId : row.hash}
          thread={row.parts.some(({ kind }) => kind === "data") ? thread : undefined}
          parts={row.parts}
          row={formatsText ? row : undefined}
          presenter={presenter}
        />
      </div>
      {Array.from(marks, ([text, mark]) => (
        <p key={text} className={markClassName(mark, row)} data-mark={mark.kind}>
          {text}
        </p>
      ))}
      {row.isRetired && (
        <p className="conclave-caution" data-mark="retired">
          {presenter.labels.fromRetiredDevice}
        </p>
      )}
    </>
  );
}
