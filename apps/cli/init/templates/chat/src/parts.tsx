// Small components and helpers shared across the app.

import { type AgentAddress, ConclaveError } from "@conclave/client";
import { CHAT_LABELS, useEndpoint } from "@conclave/client/react";
import { type ComponentProps, useEffect, useState } from "react";
import { EMAIL_ADVICE, parseEmail } from "../worker/email.ts";

/**
 * Returns a user-facing message for an error. Outage messages, such as the one about waiting for a restore, are
 * replaced because they are written for the operator.
 */
export function errorMessage(error: unknown, advice = "Try again later."): string {
  if (error instanceof ConclaveError && ["network-unavailable", "unavailable"].includes(error.code))
    return `The service is currently unavailable. ${advice}`;
  if (error instanceof ConclaveError && ["unauthenticated", "device-retired"].includes(error.code))
    return CHAT_LABELS.error(error);
  if (error instanceof ConclaveError && error.code === "sealed" && !error.retryable)
    return "The service has lost the key to your history on this device. Ask its operator to restore it before you delete anything.";
  return error instanceof Error ? error.message : String(error);
}

/**
 * Wraps `run` in a `start` function that ignores calls while a run is in progress. `problem` is an element that shows
 * the last run's error.
 */
export function useAction(run: () => unknown) {
  const [state, setState] = useState<"idle" | "running" | { error: string }>("idle");
  async function start() {
    if (state === "running") return;
    setState("running");
    try {
      await run();
      setState("idle");
    } catch (error) {
      setState({ error: errorMessage(error) });
    }
  }
  const problem = typeof state === "object" && <p role="alert">{state.error}</p>;
  return { start, isRunning: state === "running", problem };
}

/** A button that runs an asynchronous action and shows the error if it fails. */
export function Action({ run, ...rest }: { run: () => unknown } & ComponentProps<"button">) {
  const { start, isRunning, problem } = useAction(run);
  return (
    <>
      <button type="button" onClick={start} aria-disabled={isRunning} {...rest} />
      {problem}
    </>
  );
}

/** A required field for an email address. `type="email"` would reject addresses such as josé@example.org. */
export function EmailInput(props: ComponentProps<"input">) {
  const validate = (input: HTMLInputElement) => input.setCustomValidity(parseEmail(input.value) ? "" : EMAIL_ADVICE);
  return (
    <input
      inputMode="email"
      autoCapitalize="none"
      spellCheck={false}
      required
      onInput={({ currentTarget }) => validate(currentTarget)}
      {...props}
    />
  );
}

/**
 * Shows the safety number for `device`. Both devices show the same number, unless one of them has been given an
 * impostor's key.
 */
export function SafetyNumber({ device }: { device: AgentAddress }) {
  const endpoint = useEndpoint();
  const [number, setNumber] = useState("…");
  useEffect(() => {
    endpoint?.safetyNumber(device).then(setNumber, (error) => setNumber(`unknown (${errorMessage(error)})`));
  }, [endpoint, device]);
  return <small>Safety number: {number}</small>;
}

/**
 * Removes a signed-out user's conversation from the URL when the Back button returns to it. Call this in the sign-in
 * form. A link that nobody has opened yet has no history state, and is left alone.
 */
export function useClearedSelection() {
  useEffect(() => {
    const clear = () => void (history.state && history.replaceState(null, "", location.pathname));
    clear();
    addEventListener("hashchange", clear);
    return () => removeEventListener("hashchange", clear);
  }, []);
}

const TIME = new Intl.DateTimeFormat(undefined, { month: "short", day: "numeric", hour: "numeric", minute: "2-digit" });

export function Time({ at }: { at: number | undefined }) {
  return at !== undefined && <time dateTime={new Date(at).toISOString()}>{TIME.format(at)}</time>;
}
