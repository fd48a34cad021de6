/** One post of a chat: its author, all that it says, and the line below with its time and how far it is signed. */
import { createElement as h, memo, type ReactNode, useEffect, useRef, useState } from "react";
import type { AgentAddress, HistoryEntry, Party } from "../../rules/types.js";
import type { Row } from "../../conversations/rules/types.js";
import { PostFile } from "./files.js";
import type { Presenter } from "./presenter.js";
import { outcomeOf, shortened, signersOf, timesOf } from "./rules/post.js";
import type { Scroller } from "./scroller.js";

const QUOTE_LENGTH_MAX = 80;
/** A larger group gets a count in place of circles. */
const CIRCLES_MAX = 6;

/** A member that can sign. */
export interface Signer {
  readonly agent: AgentAddress;
  readonly party: Party;
  readonly isOwn: boolean;
}

interface PostProps {
  readonly row: Row;
  /** The post in the history, if it has got further signatures since the row was made. */
  readonly laterEntry: HistoryEntry | undefined;
  readonly repliedTo: Row | "not-shown" | undefined;
  readonly isCrossed: boolean;
  readonly isReplaced: boolean;
  /** Whether the post above has the same author. */
  readonly continues: boolean;
  /** Only the last post is a stop for the Tab key. The arrow keys reach the others. */
  readonly isLast: boolean;
  readonly members: readonly Signer[];
  readonly scroller: Scroller | undefined;
  readonly renderDetails: ((row: Row) => ReactNode) | undefined;
  readonly show: Presenter;
}

function time(row: Row, show: Presenter): ReactNode {
  const { time, claimed } = timesOf(row);
  const claim = claimed === undefined ? undefined : show.words.authorsDate(show.time(claimed));
  if (time === undefined) return claim !== undefined && h("span", { className: "conclave-time" }, claim);
  const text = claim === undefined ? show.time(time) : `${show.time(time)} (${claim})`;
  return h("time", { className: "conclave-time", dateTime: new Date(time).toISOString() }, text);
}

function outcomeText(row: Row, { words }: Presenter): string {
  const outcome = outcomeOf(row);
  if (outcome.kind === "needs") return words.needs(outcome.count);
  return outcome.kind === "failed" ? words.failed(outcome.reason) : words[outcome.kind];
}

/** A circle for each member, which fills when that member has taken the step. */
function step(kind: "signed" | "stored", done: readonly AgentAddress[], { members, show }: PostProps): ReactNode {
  const nameOf = ({ party, isOwn }: Signer): string => (isOwn ? show.words.you : show.name(party));
  const title = show.words[`${kind}By`](show.list(members.filter(({ agent }) => done.includes(agent)).map(nameOf)));
  const marks =
    members.length > CIRCLES_MAX
      ? [`${done.length}/${members.length}`]
      : members.map((one) => show.avatar(one.party, { name: nameOf(one), isMissing: !done.includes(one.agent) }));
  return h("span", { role: "img", title, "aria-label": title }, h("span", {}, show.words[kind]), ...marks);
}

function PostItem(props: PostProps): ReactNode {
  const { laterEntry, repliedTo, continues, isLast, scroller, renderDetails, show } = props;
  const row = laterEntry === undefined ? props.row : { ...props.row, entry: laterEntry };
  const { words } = show;
  const [isOpen, setIsOpen] = useState(false);
  const item = useRef<HTMLElement | null>(null);
  useEffect(() => void (isOpen && item.current && scroller?.reveal(item.current)), [isOpen]);
  const { signed, stored } = signersOf(row);
  const quoted = typeof repliedTo === "object" ? shortened(repliedTo.text, QUOTE_LENGTH_MAX) : undefined;
  // Screen readers announce new posts and the end of an own one, but not each signature.
  const live = row.mine && (row.status === "certified" || row.status === "failed") ? undefined : "off";
  const receipt = h(
    "summary",
    { className: "conclave-receipt", tabIndex: isLast ? 0 : -1 },
    h(
      "span",
      {},
      time(row, show),
      h("span", { className: "conclave-outcome", "aria-live": live }, outcomeText(row, show)),
    ),
    h(
      "span",
      { className: "conclave-steps", "aria-live": "off" },
      step("signed", signed, props),
      step("stored", stored, props),
    ),
  );
  return h(
    "li",
    {
      ref: item,
      className: "conclave-post",
      "data-status": row.status,
      "data-mine": row.mine || undefined,
      "data-continues": continues || undefined,
    },
    show.avatar(row.from),
    h("div", { className: "conclave-author" }, row.mine ? words.you : show.parties([row.from])),
    h(
      "div",
      { className: "conclave-bubble" },
      repliedTo !== undefined && h("p", { className: "conclave-quote", dir: "auto" }, words.inReplyTo(quoted)),
      h("div", { className: "conclave-post-text", dir: "auto" }, row.text),
      // Until a post is certified, a dishonest author can still replace its files.
      row.files.map((file, index) => h(PostFile, { key: `${row.hash} ${index}`, file, show })),
    ),
    props.isCrossed && h("p", { className: "conclave-hint" }, words.crossed),
    props.isReplaced && h("p", { className: "conclave-alert" }, words.replaced),
    row.isRetired && h("p", { className: "conclave-caution" }, words.fromRetired),
    h(
      "details",
      { onToggle: ({ currentTarget }: { currentTarget: HTMLDetailsElement }) => setIsOpen(currentTarget.open) },
      receipt,
      isOpen && h("div", { "aria-live": "off" }, renderDetails?.(row)),
    ),
  );
}

/** Each signature changes one row, and the others are not rendered again. */
export const Post = /* @__PURE__ */ memo(PostItem);
