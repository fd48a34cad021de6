/**
 * A click starts work that takes time and can fail, and the person must see both. These are the card's buttons, with their progress and
 * their errors.
 */
import { safeFileName } from "@conclave/client";
import { Fragment, createElement as h, type ReactNode, useState } from "react";
import type { CardWords } from "./words.js";

/** Some browsers read a download's address only after the person has chosen a folder. */
const DOWNLOAD_MS_MAX = 60_000;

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

/** Saves a file under its name. A file that is opened in a tab gets a random name, without its extension. */
export function SaveButton({ name, load, words, ...rest }: SaveProps): ReactNode {
  const { isBusy, alert, run } = useTask(words);
  async function save(): Promise<void> {
    const href = URL.createObjectURL(await load());
    Object.assign(document.createElement("a"), { href, download: safeFileName(name) }).click();
    setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS_MAX);
  }
  return h(Fragment, {}, h(Button, { ...rest, isBusy, onPress: () => run(save) }), alert);
}
