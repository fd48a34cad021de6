/**
 * The chat's buttons and alerts, and a hook that tracks the asynchronous work started by a click, so that the user sees
 * both its progress and any failure.
 */
import { type ReactNode, useEffect, useRef, useState } from "react";
import { Icon, type IconName } from "./icon.js";
import type { ChatPresenter } from "./presenter.js";

interface ButtonProps {
  readonly label: string;
  /** An icon to show instead of the label, which then becomes the tooltip. */
  readonly icon?: IconName | undefined;
  readonly onPress: () => void;
  readonly isPrimary?: boolean;
  readonly isDisabled?: boolean;
  /** What the button acts on, such as a file's name. Screen readers announce it after the label. */
  readonly subject?: string;
}

export function Button({ label, icon, onPress, isPrimary, isDisabled, subject }: ButtonProps): ReactNode {
  return (
    <button
      type="button"
      className={isPrimary ? "conclave-action conclave-primary" : "conclave-action"}
      // With `disabled`, the button would lose the keyboard focus.
      aria-disabled={isDisabled || undefined}
      aria-label={subject ? `${label} ${subject}` : icon && label}
      title={icon && label}
      data-icon={icon}
      // Ignore the second click of a double click, because the first can put a different button under the pointer.
      onClick={({ detail }) => !isDisabled && detail < 2 && onPress()}
    >
      {icon ? <Icon name={icon} /> : label}
    </button>
  );
}

export function Alert({ text }: { readonly text: string | undefined }): ReactNode {
  return (
    text !== undefined && (
      <p className="conclave-alert" role="alert">
        {text}
      </p>
    )
  );
}

export interface AsyncAction {
  readonly isBusy: boolean;
  /** The error message to show if the last run failed. */
  readonly failure: string | undefined;
  /**
   * Starts `work`, unless the task is already running. The signal aborts when `cancel` is called or the component
   * unmounts.
   */
  run(work: (signal: AbortSignal) => Promise<unknown>): void;
  cancel(): void;
}

export function useAsyncAction({ labels }: ChatPresenter): AsyncAction {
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
  const failure = typeof state === "object" ? labels.error(state.error) : undefined;
  return { isBusy: state === "busy", failure, run, cancel };
}
