// Shows the assistant's answer while the model writes it. The text comes from the app's own route, and is not signed.

import { useDeferredValue, useEffect, useState } from "react";
import { Markdown } from "./Markdown.tsx";
import { Action } from "./parts.tsx";

/** The exponential backoff with which the page polls until a draft is available. */
const POLL_MS = { first: 200, factor: 1.4, longest: 20_000 };

/**
 * How many polls without a draft (about five seconds' worth) it takes for the page to report that the answer is late.
 */
const POLLS_UNTIL_LATE = 8;

/**
 * The state of a draft. It is `pending` before the model starts writing, and again afterwards until the signed post
 * replaces it. It becomes `late` if either wait drags on.
 */
type DraftPhase = "pending" | "writing" | "late";

interface DraftListener {
  onPhase(phase: DraftPhase): void;
  onText(text: string): void;
}

/**
 * Shows the assistant's unsigned answer as the model writes it. `post` is the hash of the user's post that is being
 * answered.
 */
export function Draft({ post }: { post: string }) {
  const [phase, onPhase] = useState<DraftPhase>("pending");
  const [latestText, onText] = useState("");
  useEffect(() => {
    const unmounted = new AbortController();
    void pollDraft(post, { onPhase, onText }, unmounted.signal);
    return () => unmounted.abort();
  }, [post]);
  const text = useDeferredValue(latestText);

  async function stop() {
    const response = await fetch(`/api/assistant/stop?post=${post}`, { method: "POST" });
    if (!response.ok) throw new Error("The answer could not be stopped. Try again.");
  }

  return (
    // Screen readers should announce the final signed post, not each word of the draft.
    <div className="draft" aria-live="off">
      <div className="draft-text">{text ? <Markdown text={text} /> : "Thinking…"}</div>
      <div className="draft-status">
        Unsigned draft
        {phase === "writing" && <Action run={stop}>Stop</Action>}
      </div>
      <p role="status">
        {phase === "late" &&
          "No answer yet. The assistant may be busy or unable to reach its model, and will keep trying."}
      </p>
    </div>
  );
}

/**
 * Polls for the draft and reports its phase and text until `signal` aborts. A draft may start late, or restart after a
 * failure.
 */
async function pollDraft(post: string, listener: DraftListener, signal: AbortSignal) {
  for (let polls = 0; !signal.aborted; polls++) {
    try {
      const response = await fetch(`/api/assistant/draft?post=${post}`, { signal });
      if (response.status === 200 && response.body) {
        await readDraftStream(response.body, listener);
        polls = 0;
      }
    } catch (error) {
      // The signed answer does not depend on this request, so just retry on the next poll.
      if (!signal.aborted) console.warn("The draft could not be loaded", error);
    }
    if (polls >= POLLS_UNTIL_LATE && !signal.aborted) listener.onPhase("late");
    const waitMs = Math.min(POLL_MS.first * POLL_MS.factor ** polls, POLL_MS.longest);
    await new Promise((resolve) => setTimeout(resolve, waitMs));
  }
}

async function readDraftStream(body: NonNullable<Response["body"]>, { onPhase, onText }: DraftListener) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  onPhase("writing");
  try {
    for (let text = ""; ; ) {
      onText(text);
      const { done, value } = await reader.read();
      if (done) return;
      text += value;
    }
  } finally {
    onPhase("pending");
  }
}
