import { ConclaveError, type Endpoint } from "@conclave/client";
import { addressWith, type Party } from "@conclave/client/app";
import { useConnection, useEndpoint, useSelectedConversation } from "@conclave/client/react";
import { useRef, useState, useTransition } from "react";
import { errorMessage } from "./parts.tsx";
import { parseRecipients } from "./recipients.ts";

/** Starts the app's agent, and returns the members of a conversation with it. */
async function startAssistant(): Promise<Party[]> {
  const response = await fetch("/api/assistant", { method: "POST" });
  if (!response.ok) throw new Error("The assistant is currently unavailable. Try again later.");
  return [await response.json()];
}

const isUnknown = (error: unknown) => error instanceof ConclaveError && error.code === "unknown-agent";

/** Returns the ids of the users who have no device that can join a conversation. */
async function findUnreachable(endpoint: Endpoint, ids: string[]): Promise<string[]> {
  const results = await Promise.all(
    ids.map((id) => addressWith(endpoint, [`user:${id}`]).then(() => false, isUnknown)),
  );
  return ids.filter((_, index) => results[index]);
}

/**
 * A form that starts a conversation with the app's agent, another person or a group. If the same devices already have a
 * conversation, it opens that one.
 */
export function NewConversation() {
  const { selectWith } = useSelectedConversation();
  const { status, user } = useConnection();
  const endpoint = useEndpoint();
  const canStart = endpoint !== undefined && status !== "retired";
  const [text, setText] = useState("");
  const [problem, setProblem] = useState<string>();
  const [isStarting, startTransition] = useTransition();
  const attempts = useRef(0);

  // The buttons stay enabled while a conversation opens, so that the user can choose another on a slow connection.
  function start(open: () => Promise<void>) {
    const attempt = ++attempts.current;
    setProblem(undefined);
    startTransition(async () => {
      const failure = await open().then(() => undefined, errorMessage);
      if (attempt !== attempts.current) return;
      setProblem(failure);
      if (failure === undefined) setText((current) => (current === text ? "" : current));
    });
  }

  // With the stand-in login, a user's id is their email address. With your own login, look up the ids here, and pass
  // the promise to `selectWith` as the assistant's button does.
  async function writeToPeople() {
    const ids = parseRecipients(text, user?.slice("user:".length));
    try {
      await selectWith(ids.map((id) => `user:${id}` as const));
    } catch (error) {
      const missing = endpoint && isUnknown(error) ? await findUnreachable(endpoint, ids) : [];
      if (missing.length === 0) throw error;
      const verb = missing.length === 1 ? "has" : "have";
      throw new Error(`${missing.join(", ")} ${verb} no usable device. Ask them to open this app.`, { cause: error });
    }
  }

  return (
    <fieldset className="begin" aria-label="New conversation" aria-busy={isStarting} disabled={!canStart}>
      <button type="button" className="primary" onClick={() => start(() => selectWith(startAssistant()))}>
        Chat with the assistant
      </button>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          start(writeToPeople);
        }}
      >
        <input
          aria-label="People to chat with"
          placeholder="One or more emails"
          inputMode="email"
          autoCapitalize="none"
          spellCheck={false}
          required
          value={text}
          onChange={({ target }) => setText(target.value)}
        />
        <button>Start chat</button>
      </form>
      {canStart && problem && <p role="alert">{problem}</p>}
    </fieldset>
  );
}
