/**
 * A click starts work that takes time and can fail, and the person must see both. These are the card's buttons, with their progress and
 * their errors.
 */
import { saveFile } from "@conclave/client/extension";
import { Fragment, createElement as h, type ReactNode, useState } from "react";
import type { CardWords } from "./words.js";

interface ButtonProps {
  readonly className?: string;
  readonly isDisabled?: boolean;
  readonly isBusy?: boolean;
  readonly description?: string;
  readonly onPress: () => void;
  readonly children?: ReactNode;
}

export function Button({
  className = "",
  isBusy = false,
  isDisabled,
  description,
  onPress,
  children,
}: ButtonProps): ReactNode {
  const isOff = isDisabled || isBusy;
  const props = {
    type: "button",
    className: `conclave-button ${className}`,
    // With `disabled`, the button would lose the keyboard's focus whenever the list moves.
    "aria-disabled": isOff,
    "aria-busy": isBusy,
    "aria-label": description,
    // The first click of a double click can move another button under the pointer.
    onClick: ({ detail }: { detail: number }) => !isOff && detail < 2 && onPress(),
  };
  return h("button", props, children);
}

/** Work that a button starts. */
export interface Task {
  readonly isBusy: boolean;
  /** Shows the last failure. */
  readonly alert: ReactNode;
  readonly run: (work: () => Promise<void>) => void;
}

export function useTask(words: CardWords): Task {
  const [state, setState] = useState<"idle" | "busy" | { error: unknown }>("idle");
  return {
    isBusy: state === "busy",
    alert:
      typeof state === "object" && h("p", { className: "conclave-error", role: "alert" }, words.error(state.error)),
    run: (work) => {
      setState("busy");
      work().then(
        () => setState("idle"),
        (error: unknown) => setState({ error }),
      );
    },
  };
}

interface SaveProps extends Pick<ButtonProps, "className" | "children"> {
  readonly name: string;
  readonly load: () => Promise<Blob>;
  readonly words: CardWords;
}

/** Saves a file under its name. */
export function SaveButton({ name, load, words, ...rest }: SaveProps): ReactNode {
  const { isBusy, alert, run } = useTask(words);
  const save = async (): Promise<void> => saveFile(await load(), name);
  return h(Fragment, {}, h(Button, { ...rest, isBusy, onPress: () => run(save) }), alert);
}
