/**
 * Renders one post in the chat: its author, its full content, and the status line with its time and signing progress.
 */
import { memo, type ReactNode, useEffect, useRef, useState } from "react";
import type { AgentAddress, Party } from "../../../rules/types.js";
import type { Row } from "../../../conversations/rules/types.js";
import { Guarded } from "../app_code.js";
import { useDescribedText } from "./cards.js";
import { Display } from "./display.js";
import { Avatar, Names } from "../names.js";
import { OutcomeText } from "./outcome.js";
import { labelOf } from "./post_label.js";
import type { Presenter } from "../presenter.js";
import type { OutcomeFacts } from "../rules/outcome.js";
import { quorumOf, signersOf, timesOf } from "../rules/post.js";
import type { Scroller } from "../timeline/scroller.js";

/** The largest group that gets one circle per signer. Larger groups show a count instead. */
const CIRCLES_MAX = 6;

/** A conversation member, as shown in a post's signing progress. */
export interface Signer {
  readonly agent: AgentAddress;
  readonly party: Party;
  readonly isOwn: boolean;
}

interface PostProps {
  readonly row: Row;
  readonly isChanged: boolean;
  /** Whether the post above has the same author. */
  readonly continues: boolean;
  /** Whether this is the last post, which is the only one in the tab order. The arrow keys reach the others. */
  readonly isLast: boolean;
  readonly members: readonly Signer[];
  readonly outcomeFacts: OutcomeFacts;
  readonly scroller: Scroller | undefined;
  readonly onGoTo: (hash: string) => void;
  readonly renderDetails: (row: Row) => ReactNode;
  readonly show: Presenter;
}

function Time({ row, show }: Pick<PostProps, "row" | "show">): ReactNode {
  const { time, claimed } = timesOf(row);
  const claim = claimed === undefined ? undefined : show.labels.claimedTime(show.time(claimed));
  if (time === undefined) return claim !== undefined && <span className="conclave-time">{claim}</span>;
  const text = claim === undefined ? show.time(time) : `${show.time(time)} (${claim})`;
  return (
    <time className="conclave-time" dateTime={new Date(time).toJSON()}>
      {text}
    </time>
  );
}

interface SignerCountProps extends Pick<PostProps, "members" | "show"> {
  readonly kind: "signed" | "stored";
  readonly done: readonly AgentAddress[];
}

/** Renders one circle per member, filled once that member has signed or stored the post, depending on `kind`. */
function SignerCount({ kind, done, members, show }: SignerCountProps): ReactNode {
  const nameOf = ({ party, isOwn }: Signer): string => (isOwn ? show.labels.you : show.name(party));
  const title = show.labels[`${kind}By`](show.list(members.filter(({ agent }) => done.includes(agent)).map(nameOf)));
  return (
    <span role="img" title={title} aria-label={title}>
      <span>{show.labels[kind]}</span>
      {members.length > CIRCLES_MAX
        ? `${done.length}/${members.length}`
        : members.map((one) => (
            <Avatar
              key={one.agent}
              name={show.name(one.party)}
              label={nameOf(one)}
              isMissing={!done.includes(one.agent)}
            />
          ))}
    </span>
  );
}

/** Renders one post. It is memoised, so a new signature re-renders only the row that it affects. */
export const PostItem = /* @__PURE__ */ memo(function PostItem(props: PostProps): ReactNode {
  const { row, continues, isLast, members, scroller, renderDetails, show } = props;
  const { labels } = show;
  const text = useDescribedText(row);
  const [isOpen, setIsOpen] = useState(false);
  const item = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (isOpen && item.current) scroller?.reveal(item.current);
  }, [isOpen, scroller]);
  const { signed, stored } = signersOf(row);
  const quorum = quorumOf(row, members.length);
  // Screen readers announce new posts and the final status of the user's own posts, but not each signature.
  const live = row.mine && (row.status === "certified" || row.status === "failed") ? undefined : "off";
  return (
    <li
      ref={item}
      className="conclave-post"
      data-status={row.status}
      data-mine={row.mine || undefined}
      data-continues={continues || undefined}
    >
      <Avatar name={show.name(row.from)} />
      <div className="conclave-author">{row.mine ? labels.you : <Names parties={[row.from]} show={show} />}</div>
      <Display row={row} members={members} onGoTo={props.onGoTo} show={show} />
      {props.isChanged && <p className="conclave-alert">{labels.postReplaced}</p>}
      <details onToggle={({ currentTarget }) => setIsOpen(currentTarget.open)}>
        <summary className="conclave-receipt" tabIndex={isLast ? 0 : -1}>
          <span
            className="conclave-sr-only"
            data-text={labelOf({ ...row, text }, props.isChanged, show)}
            aria-live="off"
          />
          <span>
            <Time row={row} show={show} />{" "}
            <span className="conclave-outcome" aria-live={live}>
              <OutcomeText row={row} facts={props.outcomeFacts} show={show} />
            </span>
          </span>
          {row.entry && <span aria-live="off">{labels.postNumber(row.entry.position + 1)}</span>}
          <span className="conclave-steps" aria-live="off">
            <SignerCount kind="signed" done={signed} members={members} show={show} />
            <SignerCount kind="stored" done={stored} members={members} show={show} />
          </span>
        </summary>
        {isOpen && quorum !== undefined && (
          <div className="conclave-quorum" aria-live="off">
            {labels.signaturesNeeded(quorum, members.length)}
          </div>
        )}
        {isOpen && (
          <div aria-live="off">
            <Guarded prop="renderDetails" resetKey={row}>
              {renderDetails(row)}
            </Guarded>
          </div>
        )}
      </details>
    </li>
  );
});
