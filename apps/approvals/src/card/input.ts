/**
 * A person who edits a request must see what she changes. This file draws a request's input, the old and the new value of each change, and
 * the controls that make changes.
 */
import type { JsonValue } from "@conclave/client";
import type { Edit } from "@conclave/client/verify";
import { createElement as h, type ReactNode, useId } from "react";
import type { Approval } from "../deciding/approval.js";
import { Button } from "./buttons.js";
import { label, type Presenter } from "./presenter.js";
import type { DraftField, EditDraft } from "./rules/edit_draft.js";

interface Editing {
  readonly draft: EditDraft;
  readonly setDraft: (draft: EditDraft) => void;
}

interface InputProps {
  readonly signed: Approval["signed"];
  readonly edit: Edit;
  /** `undefined` if the person can no longer change anything. */
  readonly editing: Editing | undefined;
  readonly show: Presenter;
}

export function Input({ signed: { input, editable }, edit, editing, show }: InputProps): ReactNode {
  const { words } = show;
  const comparison = (name: string, old: ReactNode) =>
    h(
      "div",
      { className: "conclave-comparison" },
      h("div", { className: "conclave-old" }, label(words.oldValue), old),
      h("div", { className: "conclave-new" }, label(words.newValue), show.value(edit[name] as JsonValue)),
    );

  function fieldContent(name: string, old: ReactNode): ReactNode {
    const value = Object.hasOwn(edit, name) ? comparison(name, old) : old;
    if (editing === undefined || !Object.hasOwn(editable, name)) return value;
    const { draft, setDraft } = editing;
    const field = draft.field(name);
    const verb = field ? words.undo : words.change;
    const onPress = () => setDraft(field ? draft.undo(name) : draft.open(name));
    return h(
      "div",
      { className: "conclave-row" },
      value,
      field && h(Editor, { ...editing, name, field, schema: editable[name] ?? {}, show }),
      h(Button, { className: "conclave-change", description: `${verb} ${name}`, onPress }, verb),
    );
  }

  return input !== undefined && h("div", { className: "conclave-input" }, show.value(input, fieldContent));
}

interface EditorProps extends Editing {
  readonly name: string;
  readonly field: DraftField;
  readonly schema: JsonValue;
  readonly show: Presenter;
}

function Editor({ name, field: { state, text }, schema, draft, setDraft, show }: EditorProps): ReactNode {
  const id = useId();
  const control = draft.control(name);
  const isInvalid = state !== "changed" && state !== "unchanged";
  const onChange = ({ target }: { target: { value: string } }) => setDraft(draft.enter(name, target.value));
  const described = { "aria-label": name, "aria-invalid": isInvalid, "aria-describedby": isInvalid ? id : undefined };
  const radio = (choice: JsonValue) => {
    const value = JSON.stringify(choice);
    const checked = value === text;
    const button = h("input", { type: "radio", name: id, value, checked, autoFocus: checked, onChange });
    return h("label", { className: "conclave-choice" }, button, show.value(choice));
  };
  return h(
    "div",
    { className: "conclave-editor" },
    control.kind === "choice"
      ? h("div", { role: "radiogroup", ...described }, ...control.choices.map(radio))
      : // Also for a number: a number field rounds, and changes when the mouse wheel turns.
        h("textarea", {
          ...described,
          className: "conclave-control",
          value: text,
          onChange,
          rows: control.kind === "number" ? 1 : 4,
          dir: "auto",
          translate: "no",
          autoFocus: true,
          autoCapitalize: "none",
          autoCorrect: "off",
          spellCheck: false,
        }),
    isInvalid &&
      h(
        "div",
        { id, className: "conclave-error", role: "alert" },
        h("div", {}, show.words[state]),
        state === "notAllowed" && show.value(schema),
      ),
  );
}
