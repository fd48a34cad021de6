/**
 * An approval proves something only if the person saw what she signed, and each app would get that wrong in its own way. So
 * `<ApprovalCard>` shows a request for the app. This file holds a card's state, and arranges its parts.
 */
import { adoptStyles, isSlowToDraw, tidyProse, VALUE_STYLES } from "@conclave/client/extension";
import { createElement as h, type ReactNode, useCallback, useId, useMemo, useRef, useState } from "react";
import type { Approval } from "../deciding/approval.js";
import { Button, useTask } from "./buttons.js";
import { DecisionButtons, Progress } from "./decision.js";
import { Input } from "./input.js";
import { Presenter } from "./presenter.js";
import { EditDraft } from "./rules/edit_draft.js";
import { decisionRow, fact, fileList, receiptButton, summary, terms, warningList } from "./sections.js";
import { CARD_STYLES } from "./styles.js";
import type { CardWords } from "./words.js";

/** The props of {@link ApprovalCard}. */
export interface ApprovalCardProps {
  /** One of the `requests` of {@link useApprovals}. */
  readonly request: Approval;
  /** Replaces any of the card's English words. */
  readonly words?: Partial<CardWords> | undefined;
  /** The language tag for times and sizes, such as `de-CH`. By default the browser's. */
  readonly locale?: string | undefined;
  /** Is added to the class `conclave-card`. */
  readonly className?: string | undefined;
  /** Your own buttons, which follow the card's. */
  readonly children?: ReactNode;
}

/**
 * Shows a whole request, and lets the person change, approve or reject it. After its end, the card folds and offers the receipt.
 * Keep the cards in the order of the list: the guard against accidental clicks relies on it.
 *
 * @example
 * ```tsx
 * const { requests } = useApprovals({ from: ["agent:shop"] });
 * return requests.map((request) => <ApprovalCard key={request.id} request={request} />);
 * ```
 */
export function ApprovalCard(props: ApprovalCardProps): ReactNode {
  // With this key, a draft never passes to another request, whatever key the app has chosen.
  return h(Card, { ...props, key: props.request.id });
}

function isLong({ text, input = null, to, files, note = "", decisions }: Approval["signed"]): boolean {
  const answers = decisions.map((decision) => [decision.edit ?? null, decision.note ?? null]);
  return isSlowToDraw([text, input, ...to, files.map(({ name }) => name), note, answers]);
}

function Card({ request, words: ownWords, locale, className = "", children }: ApprovalCardProps): ReactNode {
  const { signed, status, disguises } = request;
  const show = new Presenter(ownWords, locale);
  const { words } = show;
  // The person's changes to the input, until she approves.
  const [draft, setDraft] = useState(
    new EditDraft({ input: signed.input ?? null, editable: signed.editable, disguises }),
  );
  // A few huge requests would freeze the page at every visit, so each waits until the person opens it.
  const [isOpened, setIsOpened] = useState(false);
  const isDrawn = useMemo(() => isOpened || !isLong(signed), [isOpened, signed]);
  const { isBusy, alert, run } = useTask(words);
  const titleId = useId();
  const article = useRef<HTMLElement | null>(null);
  const ref = useCallback((element: HTMLElement | null) => {
    article.current = element;
    if (element !== null) adoptStyles(element, VALUE_STYLES + CARD_STYLES);
  }, []);

  // The pressed button will disappear, and the keyboard's focus must not get lost with it.
  const keepFocus = () => article.current?.focus({ preventScroll: true });
  function decide(work: () => Promise<void>): void {
    keepFocus();
    run(work);
  }
  function open(): void {
    keepFocus();
    setIsOpened(true);
  }

  const phase = status === "open" ? "open" : status === "sending" || status === "sent" ? "decided" : "ended";
  // At the end only the decisions that counted are shown. This device's may not be among them.
  const decisions = phase === "decided" && signed.decision ? [signed.decision] : signed.decisions;
  const edit = phase === "open" ? draft.edit : (decisions[0]?.edit ?? {});

  const asker = fact(words.asker, show.party(request.asker));
  const text = isDrawn || !isSlowToDraw(signed.text) ? signed.text : signed.key;
  const title = h("h3", { id: titleId, className: "conclave-title" }, show.text(tidyProse(text)));
  const content = isDrawn
    ? [
        h(Input, { signed, edit, editing: phase === "open" && !isBusy ? { draft, setDraft } : undefined, show }),
        fileList(request, show),
        terms(request, show),
        ...decisions.map((decision) => decisionRow(decision, show)),
        signed.note !== undefined && fact(words.note, show.text(tidyProse(signed.note))),
      ]
    : [h("div", {}, words.long), h(Button, { onPress: open }, words.showRequest)];
  const body = h(
    "div",
    { className: "conclave-body" },
    phase === "ended" ? asker : title,
    warningList(request, show),
    ...content,
  );
  return h(
    "article",
    {
      ref,
      className: `conclave-card conclave-${phase} ${className}`,
      "data-status": status,
      "aria-labelledby": titleId,
      tabIndex: -1,
    },
    h(
      "div",
      { className: "conclave-header" },
      phase === "ended" ? title : asker,
      h("span", { className: "conclave-status", role: "status" }, words[status]),
    ),
    phase === "ended" ? h("details", {}, summary(request, edit, show), body) : body,
    h(
      "div",
      { className: "conclave-actions" },
      phase === "open" && h(DecisionButtons, { request, draft, isDrawn, isBusy, decide, words }),
      phase === "decided" && h(Progress, { isSent: status === "sent", words }),
      request.decidedAt !== undefined && receiptButton(request, show),
      children,
      alert,
    ),
  );
}
