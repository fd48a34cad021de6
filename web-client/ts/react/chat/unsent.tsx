/** A post that has left the message field and is not stored yet: its progress, or its failure, and what the person can do about it. */
import { createElement as h, type ReactNode } from "react";
import { hasCode } from "../../rules/errors.js";
import { fileCard, progressBar } from "./files.js";
import type { Presenter } from "./presenter.js";
import type { UnsentPost } from "./rules/draft.js";
import { alertOf, button } from "./task.js";

export interface UnsentActions {
  readonly cancel: () => void;
  /** Missing while no post can be sent. */
  readonly retry: (() => void) | undefined;
  readonly edit: () => void;
}

function controls({ state }: UnsentPost, { cancel, retry, edit }: UnsentActions, { words }: Presenter): ReactNode[] {
  if (state.kind === "sending") return [progressBar(words.sending, state.uploaded), button(words.cancel, cancel)];
  // The endpoint has ended in the middle of the call. A second try could double the post, so the person must look first.
  if (hasCode(state.error, "delivery-pending")) return [alertOf(words.maybeSent), button(words.edit, edit)];
  const reason = alertOf(`${words.notSent} ${words.error(state.error)}`);
  return [reason, retry && button(words.retry, retry), button(words.edit, edit)];
}

export function unsentPost(post: UnsentPost, actions: UnsentActions, show: Presenter): ReactNode {
  const { id, text, files, state } = post;
  return h(
    "div",
    { key: id, className: "conclave-unsent", "data-state": state.kind },
    text !== "" && h("p", { dir: "auto" }, text),
    ...files.map((file) => fileCard(file, show)),
    h("div", { className: "conclave-buttons" }, ...controls(post, actions, show)),
  );
}
