/** The message field of a chat, with the files of the next post, and the posts that are not stored yet. A `DraftStore` has its state. */
import { createElement as h, type ReactNode, useEffect, useLayoutEffect, useRef, useSyncExternalStore } from "react";
import type { Row } from "../conversations/rules/types.js";
import type { ConversationActions } from "../conversations/types.js";
import type { DraftStore } from "./draft_store.js";
import { fileButton, fileCard, progressBar } from "./files.js";
import type { Presenter } from "./presenter.js";
import type { UnsentPost } from "./rules/draft.js";
import type { Writing } from "./rules/notices.js";
import { alertOf, button } from "./task.js";

/** The `keyCode` of a key that an input method has handled (UI Events, "Legacy key models"). */
const INPUT_METHOD_KEY_CODE = 229;

const ATTACH_ICON = "M12 5v14M5 12h14";
const SEND_ICON = "M12 19V5M6 11l6-6 6 6";

/** Safari ends a composition before the `keydown` of the Enter that ended it, so `isComposing` alone misses that key. */
const isFromInputMethod = (event: KeyboardEvent): boolean =>
  event.isComposing || event.keyCode === INPUT_METHOD_KEY_CODE;

const isTouchScreen = (): boolean => matchMedia("(pointer: coarse)").matches;

const icon = (d: string): ReactNode => h("svg", { viewBox: "0 0 24 24", "aria-hidden": true }, h("path", { d }));

interface ComposerProps {
  readonly store: DraftStore;
  readonly writing: Writing;
  /** The rows that the person has seen. */
  readonly seen: readonly Row[];
  readonly send: ConversationActions["send"];
  readonly onSubmit: () => void;
  readonly autoFocus: boolean;
  readonly show: Presenter;
}

export function Composer({ store, writing, seen, send, onSubmit, autoFocus, show }: ComposerProps): ReactNode {
  const { words } = show;
  const draft = useSyncExternalStore(store.subscribe, store.get, store.get);
  const field = useRef<HTMLTextAreaElement | null>(null);
  const picker = useRef<HTMLInputElement | null>(null);
  const isComposing = useRef(false);
  // On a touch screen, the keyboard would cover the posts.
  const focus = (): void => void (isTouchScreen() || field.current?.focus({ preventScroll: true }));
  useEffect(() => void (autoFocus && focus()), []);
  useLayoutEffect(() => {
    const { current } = field;
    if (current === null) return;
    current.style.height = "";
    if (draft.text !== "" && current.scrollHeight > 0) current.style.height = `${current.scrollHeight}px`;
  }, [draft.text]);
  // A text stays in sight also if it can no longer be sent.
  if (writing === "closed" && draft.isEmpty) return null;

  function submit(event: Event): void {
    event.preventDefault();
    if (writing !== "open") return;
    // An input method would write its unfinished word into the emptied field again. Leaving the field finishes that word.
    if (isComposing.current) {
      field.current?.blur();
      field.current?.focus();
    }
    if (store.submit(send)) onSubmit();
  }
  function setFiles(files: readonly File[]): void {
    store.edit({ files }, seen);
    focus();
  }
  function unsentPost({ id, text, files, state }: UnsentPost): ReactNode {
    // The pressed button will go.
    const andFocus = (act: () => void) => () => (act(), focus());
    const actions =
      state.kind === "sending"
        ? [
            progressBar(words.sending, state.uploaded),
            button(
              words.cancel,
              andFocus(() => store.cancel(id)),
            ),
          ]
        : [
            alertOf(`${words.notSent} ${words.error(state.error)}`),
            button(
              words.retry,
              andFocus(() => store.retry(id, send)),
              { isDisabled: writing !== "open" },
            ),
            button(
              words.edit,
              andFocus(() => store.takeBack(id)),
            ),
          ];
    return h(
      "div",
      { key: id, className: "conclave-unsent", "data-state": state.kind },
      text !== "" && h("p", { dir: "auto" }, text),
      ...files.map((file) => fileCard(file, show)),
      h("div", { className: "conclave-buttons" }, ...actions),
    );
  }

  const attached = draft.files.map((file, index) =>
    fileCard(
      file,
      show,
      fileButton(words.remove, file, () => setFiles(draft.files.filter((_, at) => at !== index))),
    ),
  );
  const filePicker = h("input", {
    ref: picker,
    type: "file",
    multiple: true,
    hidden: true,
    onChange: ({ target }: { target: HTMLInputElement }) => {
      setFiles([...draft.files, ...(target.files ?? [])]);
      // Otherwise choosing the same file again would cause no event.
      target.value = "";
    },
  });
  const textarea = h("textarea", {
    ref: field,
    value: draft.text,
    rows: 1,
    dir: "auto",
    placeholder: words.placeholder,
    enterKeyHint: "send",
    "aria-label": words.message,
    "aria-invalid": draft.isTooLong,
    onChange: ({ target }: { target: HTMLTextAreaElement }) => store.edit({ text: target.value }, seen),
    onCompositionStart: () => (isComposing.current = true),
    onCompositionEnd: () => (isComposing.current = false),
    onKeyDown: ({ nativeEvent: event }: { nativeEvent: KeyboardEvent }) => {
      if (event.key === "Enter" && !event.shiftKey && !isFromInputMethod(event)) submit(event);
    },
  });
  const attach = {
    type: "button",
    "aria-label": words.attach,
    title: words.attach,
    onClick: () => picker.current?.click(),
  };
  const sendButton = {
    type: "button",
    className: "conclave-primary",
    "aria-label": words.send,
    "aria-disabled": writing !== "open" || !draft.canSubmit,
    // The field keeps the focus, so a phone's keyboard stays open.
    onMouseDown: (event: Event) => event.preventDefault(),
    onClick: submit,
  };
  // It is no `<form>`, so that a chat can stand inside one.
  return h(
    "div",
    { className: "conclave-composer" },
    h("div", { className: "conclave-tray" }, draft.unsent.map(unsentPost), ...attached),
    draft.isTooLong && alertOf(words.tooLong),
    h(
      "div",
      { className: "conclave-field" },
      h("button", attach, icon(ATTACH_ICON)),
      filePicker,
      textarea,
      h("button", sendButton, icon(SEND_ICON)),
    ),
  );
}
