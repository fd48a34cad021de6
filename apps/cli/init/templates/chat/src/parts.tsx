// Small parts that all components use.

import { type AgentAddress, ConclaveError } from "@conclave/client";
import { CHAT_WORDS, useEndpoint } from "@conclave/client/react";
import { type ComponentProps, useEffect, useState } from "react";

/** An error in a user's words. The message of an outage, such as the wait for a restore, is written for the operator. */
export function messageOf(error: unknown, advice = "Try again later."): string {
  if (error instanceof ConclaveError && ["network-unavailable", "unavailable"].includes(error.code))
    return `The service is unavailable for now. ${advice}`;
  if (error instanceof ConclaveError && error.code === "unauthenticated") return CHAT_WORDS.error(error);
  return error instanceof Error ? error.message : String(error);
}

/** Runs `run` once at a time. `problem` shows its last error. */
export function useAction(run: () => unknown) {
  const [state, setState] = useState<"idle" | "running" | { error: string }>("idle");
  async function start() {
    if (state === "running") return;
    setState("running");
    try {
      await run();
      setState("idle");
    } catch (error) {
      setState({ error: messageOf(error) });
    }
  }
  const problem = typeof state === "object" && <p role="alert">{state.error}</p>;
  return { start, isRunning: state === "running", problem };
}

/** A button for something that takes time and can fail. */
export function Action({ run, ...rest }: { run: () => unknown } & ComponentProps<"button">) {
  const { start, isRunning, problem } = useAction(run);
  return (
    <>
      <button type="button" onClick={start} aria-disabled={isRunning} {...rest} />
      {problem}
    </>
  );
}

/** Two devices show the same number for each other, unless one of them has an impostor's key. */
export function SafetyNumber({ device }: { device: AgentAddress }) {
  const endpoint = useEndpoint();
  const [number, setNumber] = useState("…");
  useEffect(() => {
    endpoint?.safetyNumber(device).then(setNumber, (error) => setNumber(`unknown (${messageOf(error)})`));
  }, [endpoint, device]);
  return <small>Safety number: {number}</small>;
}

const TIME = new Intl.DateTimeFormat(undefined, { month: "short", day: "numeric", hour: "numeric", minute: "2-digit" });

export function Time({ at }: { at: number | undefined }) {
  return at !== undefined && <time dateTime={new Date(at).toISOString()}>{TIME.format(at)}</time>;
}
