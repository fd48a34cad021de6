/** A click starts work that takes time and can fail, and the person must see both. These are the chat's buttons, and the state of such work. */
import { createElement as h, type ReactNode, useEffect, useRef, useState } from "react";
import type { Presenter } from "./presenter.js";

interface ButtonOptions {
  readonly isPrimary?: boolean;
  readonly isDisabled?: boolean;
  /** The name for screen readers, if the label does not say enough. */
  readonly description?: string;
}

export function button(label: string, onPress: () => void, options: ButtonOptions = {}): ReactNode {
  const props = {
    type: "button",
    className: `conclave-action${options.isPrimary ? " conclave-primary" : ""}`,
    // With `disabled`, the button would lose the keyboard's focus.
    "aria-disabled": options.isDisabled || undefined,
    "aria-label": options.description,
    // The first click of a double click can put another button under the pointer.
    onClick: ({ detail }: MouseEvent) => !options.isDisabled && detail < 2 && onPress(),
  };
  return h("button", props, label);
}

export const alertOf = (text: string): ReactNode => h("p", { className: "conclave-alert", role: "alert" }, text);

export interface Task {
  readonly isBusy: boolean;
  /** Shows the last failure. */
  readonly alert: ReactNode;
  /** Does nothing while it is busy. The signal aborts at `cancel`, and when the component goes. */
  run(work: (signal: AbortSignal) => Promise<unknown>): void;
  cancel(): void;
}

export function useTask({ words }: Presenter): Task {
  const [state, setState] = useState<"idle" | "busy" | { error: unknown }>("idle");
  const running = useRef<AbortController | undefined>(undefined);
  const cancel = (): void => running.current?.abort();
  useEffect(() => cancel, []);
  function run(work: (signal: AbortSignal) => Promise<unknown>): void {
    if (running.current !== undefined) return;
    const { signal } = (running.current = new AbortController());
    const end = (next: typeof state): void => {
      running.current = undefined;
      setState(next);
    };
    setState("busy");
    work(signal).then(
      () => end("idle"),
      (error: unknown) => end(signal.aborted ? "idle" : { error }),
    );
  }
  const alert = typeof state === "object" && alertOf(words.error(state.error));
  return { isBusy: state === "busy", alert, run, cancel };
}
