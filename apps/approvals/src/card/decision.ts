/**
 * After a click, a person needs to know whether her decision has arrived. So the foot of a card has the buttons that decide, and then the
 * progress of that decision.
 */
import { Fragment, createElement as h, type ReactNode, useEffect, useLayoutEffect, useState } from "react";
import type { Approval } from "../deciding/approval.js";
import { STEADY_MS } from "../deciding/rules/click_guard.js";
import { Button } from "./buttons.js";
import { label } from "./presenter.js";
import type { EditDraft } from "./rules/edit_draft.js";
import type { CardWords } from "./words.js";

interface DecisionProps {
  readonly request: Approval;
  readonly draft: EditDraft;
  /** Whether the whole request is on the page. */
  readonly isDrawn: boolean;
  readonly isBusy: boolean;
  /** Runs `work`, and shows its progress and its error in the card. */
  readonly decide: (work: () => Promise<void>) => void;
  readonly words: CardWords;
}

/**
 * Against clickjacking, the list's `ClickGuard` disables a request's buttons for a second after it has appeared or moved. The agent that
 * asks could use that second up with a request that is slow to draw. So the card also counts it from the last render in which the request
 * was not ready.
 */
function useIsSteady(props: DecisionProps): boolean {
  // `props` is a new object at each render of the card, so each one restarts the timer.
  const [unsteady, setUnsteady] = useState<DecisionProps | undefined>(undefined);
  useLayoutEffect(() => {
    if (!props.request.isReady) setUnsteady(props);
  }, [props]);
  useEffect(() => {
    if (unsteady === undefined) return undefined;
    // Forces the layout, which is the slow part.
    document.body.getBoundingClientRect();
    const timer = setTimeout(() => setUnsteady(undefined), STEADY_MS);
    return () => clearTimeout(timer);
  }, [unsteady]);
  return props.request.isReady && unsteady === undefined;
}

export function DecisionButtons(props: DecisionProps): ReactNode {
  const { request, draft, isDrawn, isBusy, decide, words } = props;
  // The reason for a rejection. It is `undefined` until the person presses "Reject".
  const [note, setNote] = useState<string | undefined>(undefined);
  const isDisabled = !useIsSteady(props);
  // "Reject" and "Back" share a key, so that React keeps the button and its focus.
  const toggle = { key: "toggle", isBusy, onPress: () => setNote(note === undefined ? "" : undefined) };

  if (note === undefined) {
    const { edit, isValid } = draft;
    const onPress = () => decide(() => request.approve({ edit }));
    const verb = Object.keys(edit).length > 0 ? words.approveEdited : words.approve;
    return h(
      Fragment,
      {},
      h(
        Button,
        { className: "conclave-approve", isDisabled: isDisabled || !isValid || !isDrawn, isBusy, onPress },
        verb,
      ),
      h(Button, { ...toggle, isDisabled }, words.reject),
    );
  }
  const onChange = ({ target }: { target: { value: string } }) => setNote(target.value);
  const onPress = () => decide(() => request.reject({ note }));
  const reason = h("textarea", { className: "conclave-control", value: note, onChange, dir: "auto", autoFocus: true });
  return h(
    Fragment,
    {},
    h("p", { className: "conclave-warning", role: "alert" }, words.notSent),
    h("label", {}, label(words.reason), reason),
    h(Button, { className: "conclave-reject", isDisabled, isBusy, onPress }, words.sendRejection),
    h(Button, toggle, words.back),
  );
}

export function Progress({ isSent, words }: { readonly isSent: boolean; readonly words: CardWords }): ReactNode {
  // If the tab closed now, the decision would leave only at the next visit.
  useEffect(() => {
    if (isSent) return undefined;
    const warn = (event: Event) => event.preventDefault();
    addEventListener("beforeunload", warn);
    return () => removeEventListener("beforeunload", warn);
  }, [isSent]);
  // Both sentences take up room, because `ClickGuard` expects the same height for both statuses.
  return h(
    "div",
    { className: "conclave-progress" },
    h("span", { "aria-hidden": isSent }, words.whileSending),
    h("span", { "aria-hidden": !isSent }, words.whenSent),
  );
}
