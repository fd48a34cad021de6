/** The scrolling part of a chat: its posts in their order, the button for older ones, and the marks of what is new. */
import { createElement as h, Fragment, type ReactNode, useMemo } from "react";
import type { Address, AgentAddress } from "../../rules/types.js";
import { partyOfMember } from "../../conversations/rules/membership.js";
import type { ConversationSnapshot, Row } from "../../conversations/rules/types.js";
import type { ConversationActions } from "../../conversations/types.js";
import { Post, type Signer } from "./post.js";
import type { Presenter } from "./presenter.js";
import { isCrossed, repliedTo } from "./rules/post.js";
import { button } from "./task.js";
import { useLateSigners } from "./use_late_signers.js";
import type { ReadingState } from "./use_read_progress.js";

interface TimelineProps {
  readonly address: Address;
  readonly own: AgentAddress | undefined;
  readonly view: ConversationSnapshot & ConversationActions;
  readonly reading: ReadingState;
  readonly renderDetails: ((row: Row) => ReactNode) | undefined;
  readonly renderAfter: ((row: Row) => ReactNode) | undefined;
  readonly show: Presenter;
}

export function Timeline({ address, own, view, reading, renderDetails, renderAfter, show }: TimelineProps): ReactNode {
  const { rows, hasOlder, isLoading, error } = view;
  const { scroller } = reading;
  const { words } = show;
  const later = useLateSigners(address, view);
  const members = useMemo((): Signer[] => {
    const all = view.members.map((one) => ({ agent: one.agent, party: partyOfMember(one), isOwn: one.agent === own }));
    return all.sort((one, other) => Number(other.isOwn) - Number(one.isOwn));
  }, [view.members, own]);

  const asides = rows.map((row) => renderAfter?.(row));
  const items = rows.map((row, index) => {
    const isFirstNew = row.key === reading.firstNew;
    const post = h(Post, {
      row,
      laterEntry: row.entry && later.get(row.entry.position),
      repliedTo: repliedTo(rows, index),
      isCrossed: isCrossed(rows, index),
      isReplaced: reading.isReplaced(row),
      continues: rows[index - 1]?.author === row.author && !isFirstNew && !asides[index - 1],
      isLast: index === rows.length - 1,
      members,
      scroller,
      renderDetails,
      show,
    });
    return h(
      Fragment,
      { key: row.key },
      isFirstNew && h("li", { className: "conclave-first-new" }, words.firstNew),
      post,
      Boolean(asides[index]) && h("li", { className: "conclave-aside" }, asides[index]),
    );
  });

  function onKeyDown(event: {
    key: string;
    target: HTMLElement;
    currentTarget: Element;
    preventDefault(): void;
  }): void {
    const receipts = [...event.currentTarget.querySelectorAll<HTMLElement>(".conclave-receipt")];
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
    const at = receipts.indexOf(event.target);
    const next = step === undefined || at === -1 ? undefined : receipts[at + step];
    if (next === undefined) return;
    event.preventDefault();
    next.focus({ preventScroll: true });
    scroller?.reveal(next.closest("li") ?? next);
  }
  // The pressed button may go.
  const andFocus = (act: () => void) => () => (scroller?.focus(), act());

  const hint = (text: string): ReactNode => h("p", { className: "conclave-hint" }, text);
  const top = hasOlder
    ? button(
        words.older,
        andFocus(() => void view.loadOlder()),
      )
    : error === undefined && hint(isLoading ? words.loading : words.beginning);
  const log = { role: "log", tabIndex: 0, "aria-label": words.posts, "aria-description": words.postsKeys };
  return h(
    "div",
    { className: "conclave-timeline" },
    h(
      "div",
      { ref: reading.ref, className: "conclave-scroller", "aria-busy": isLoading, ...log },
      h("div", {}, top, h("ol", { className: "conclave-items", onKeyDown }, items)),
    ),
    reading.unseen > 0 &&
      button(
        words.newPosts(reading.unseen),
        andFocus(() => scroller?.follow()),
        { isPrimary: true },
      ),
  );
}
