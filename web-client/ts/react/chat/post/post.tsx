/**
 * Renders one post in the chat: its author, its full content, and the status line with its time and signing progress.
 */
import { memo, type ReactNode, useEffect, useRef, useState } from "react";
import type { AgentAddress, Party } from "../../../rules/types.js";
import type { Row } from "../../../conversations/rules/types.js";
import { AppErrorBoundary } from "../callback_guards.js";
import { useTextWithDescriptions } from "./app_cards.js";
import { PostBody } from "./post_body.js";
import { Avatar, PartyNames } from "../party_names.js";
import { OutboxControls } from "./outbox_controls.js";
import { PostStatusText } from "./post_status.js";
import { screenReaderLabel } from "./post_label.js";
import type { ChatPresenter } from "../presenter.js";
import { isSameThread, type Thread } from "../rules/card_replies.js";
import type { PostStatusContext } from "../rules/post_status.js";
import { requiredSignerCount, postSigners, postTimes } from "../rules/post.js";
import type { Scroller } from "../timeline/scroller.js";

/** The largest group that gets one circle per signer. Larger groups show a count instead. */
const CIRCLES_MAX = 6;

/** A conversation member, as shown in a post's signing progress. */
export interface Signer {
  readonly agent: AgentAddress;
  readonly party: Party;
  readonly isOwn: boolean;
}

/** What all posts in a chat share. It does not change when a post arrives. */
export interface PostEnvironment {
  readonly members: readonly Signer[];
  readonly scroller: Scroller | undefined;
  /** Scrolls to the post with this hash. */
  readonly onGoTo: (hash: string) => void;
  readonly renderDetails: (row: Row) => ReactNode;
  readonly presenter: ChatPresenter;
}

/** A post's row, and everything about the post that depends on other rows. */
export interface PostState {
  readonly row: Row;
  readonly isChanged: boolean;
  /** Whether the post above has the same author. */
  readonly continues: boolean;
  /** Whether this is the last post, which is the only one in the tab order. The arrow keys reach the others. */
  readonly isLast: boolean;
  readonly statusContext: PostStatusContext;
  /** The post and its replies, if the app renders or describes data parts. */
  readonly thread: Thread | undefined;
  /** The row that the post quotes, if it is loaded and the app renders or describes data parts. */
  readonly quoted: Row | undefined;
}

export const isSamePost = (one: PostState, other: PostState): boolean =>
  one.row === other.row &&
  one.isChanged === other.isChanged &&
  one.continues === other.continues &&
  one.isLast === other.isLast &&
  one.statusContext === other.statusContext &&
  one.quoted === other.quoted &&
  (one.thread && other.thread ? isSameThread(one.thread, other.thread) : one.thread === other.thread);

interface PostProps {
  readonly post: PostState;
  readonly environment: PostEnvironment;
}

const areSameProps = (one: PostProps, other: PostProps): boolean =>
  one.environment === other.environment && isSamePost(one.post, other.post);

function PostTime({ row, presenter }: { readonly row: Row; readonly presenter: ChatPresenter }): ReactNode {
  const { time, claimed } = postTimes(row);
  const claim = claimed === undefined ? undefined : presenter.labels.claimedTime(presenter.formatTime(claimed));
  if (time === undefined) return claim !== undefined && <span className="conclave-time">{claim}</span>;
  const text = claim === undefined ? presenter.formatTime(time) : `${presenter.formatTime(time)} (${claim})`;
  return (
    <time className="conclave-time" dateTime={new Date(time).toJSON()}>
      {text}
    </time>
  );
}

interface SignerCountProps extends Pick<PostEnvironment, "members" | "presenter"> {
  readonly kind: "signed" | "stored";
  readonly done: readonly AgentAddress[];
}

/** Renders one circle per member, filled once that member has signed or stored the post, depending on `kind`. */
function SignerCount({ kind, done, members, presenter }: SignerCountProps): ReactNode {
  const signerName = ({ party, isOwn }: Signer): string => (isOwn ? presenter.labels.you : presenter.formatName(party));
  const title = presenter.labels[`${kind}By`](
    presenter.formatList(members.filter(({ agent }) => done.includes(agent)).map(signerName)),
  );
  return (
    <span role="img" title={title} aria-label={title}>
      <span>{presenter.labels[kind]}</span>
      {members.length > CIRCLES_MAX
        ? `${done.length}/${members.length}`
        : members.map((one) => (
            <Avatar
              key={one.agent}
              name={presenter.formatName(one.party)}
              label={signerName(one)}
              isMissing={!done.includes(one.agent)}
            />
          ))}
    </span>
  );
}

/** Renders one post. It is memoised, so a new signature re-renders only the row that it affects. */
export const PostItem = /* @__PURE__ */ memo(function PostItem({ post, environment }: PostProps): ReactNode {
  const { row, isChanged, continues, isLast, statusContext, thread, quoted } = post;
  const { members, scroller, onGoTo, renderDetails, presenter } = environment;
  const { labels } = presenter;
  const text = useTextWithDescriptions(row);
  const [isOpen, setIsOpen] = useState(false);
  const item = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (isOpen && item.current) scroller?.scrollIntoView(item.current);
  }, [isOpen, scroller]);
  const { signed, stored } = postSigners(row);
  const quorum = requiredSignerCount(row, members.length);
  // Screen readers announce new posts and the final status of the user's own posts, but not each signature.
  const live = row.mine && (row.status === "certified" || row.status === "failed") ? undefined : "off";
  return (
    <div
      ref={item}
      role="listitem"
      className="conclave-post"
      data-key={row.key}
      data-status={row.status}
      data-mine={row.mine || undefined}
      data-continues={continues || undefined}
    >
      <Avatar name={presenter.formatName(row.from)} />
      <div className="conclave-author">
        {row.mine ? labels.you : <PartyNames parties={[row.from]} presenter={presenter} />}
      </div>
      <PostBody row={row} thread={thread} quoted={quoted} members={members} onGoTo={onGoTo} presenter={presenter} />
      {isChanged && <p className="conclave-alert">{labels.postReplaced}</p>}
      <details onToggle={({ currentTarget }) => setIsOpen(currentTarget.open)}>
        <summary className="conclave-receipt" tabIndex={isLast ? 0 : -1}>
          <span
            className="conclave-sr-only"
            data-text={screenReaderLabel({ ...row, text }, isChanged, presenter)}
            aria-live="off"
          />
          <span>
            <PostTime row={row} presenter={presenter} />{" "}
            <span className="conclave-outcome" aria-live={live}>
              <PostStatusText row={row} facts={statusContext} presenter={presenter} />
            </span>
          </span>
          {row.entry && <span aria-live="off">{labels.postNumber(row.entry.position + 1)}</span>}
          <span className="conclave-steps" aria-live="off">
            <SignerCount kind="signed" done={signed} members={members} presenter={presenter} />
            <SignerCount kind="stored" done={stored} members={members} presenter={presenter} />
          </span>
        </summary>
        {isOpen && quorum !== undefined && (
          <div className="conclave-quorum" aria-live="off">
            {labels.signaturesNeeded(quorum, members.length)}
          </div>
        )}
        {isOpen && (
          <div aria-live="off">
            <AppErrorBoundary prop="renderDetails" resetKey={row}>
              {renderDetails(row)}
            </AppErrorBoundary>
          </div>
        )}
      </details>
      {(row.outbox || row.errorCode) && <OutboxControls row={row} presenter={presenter} />}
    </div>
  );
}, areSameProps);
