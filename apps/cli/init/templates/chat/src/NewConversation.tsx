import { ConclaveError } from "@conclave/client";
import { useEndpoint, useSelectedConversation } from "@conclave/client/react";
import { useState } from "react";
import { parseEmail } from "../worker/email.ts";
import { Action, EmailInput, useAction } from "./parts.tsx";

/**
 * A form that starts a conversation with the app's agent or another person. If the two devices already have a
 * conversation, it opens that one. The previous conversation closes at once, so that on a slow connection the user
 * cannot write to the wrong person while waiting.
 */
export function NewConversation() {
  const { select, selectWith } = useSelectedConversation();
  const endpoint = useEndpoint();
  const isOpen = endpoint !== undefined;
  const [email, setEmail] = useState("");

  async function writeToAssistant() {
    select(undefined);
    const response = await fetch("/api/assistant", { method: "POST" });
    if (!response.ok) throw new Error("The assistant is currently unavailable. Try again later.");
    await selectWith([await response.json()]);
  }

  // With the stand-in login, a user's id is their email address. With your own login, look up the id here. List more
  // users to start a group.
  const writeToPerson = useAction(async () => {
    const id = parseEmail(email);
    if (`user:${id}` === endpoint?.user) throw new Error("That is your own address. Enter someone else's.");
    select(undefined);
    await selectWith([`user:${id}`]).catch((error) => {
      const hasNoDevice = error instanceof ConclaveError && error.code === "unknown-agent";
      throw hasNoDevice ? new Error(`${id} has no usable device. Ask them to open this app.`) : error;
    });
    setEmail("");
  });

  return (
    <fieldset className="begin" aria-label="New conversation" disabled={!isOpen}>
      <Action className="primary" run={writeToAssistant}>
        Chat with the assistant
      </Action>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void writeToPerson.start();
        }}
      >
        <EmailInput
          aria-label="Person to chat with"
          placeholder="Someone's email"
          value={email}
          onChange={({ target }) => setEmail(target.value)}
        />
        <button aria-disabled={writeToPerson.isRunning}>Start chat</button>
      </form>
      {isOpen && writeToPerson.problem}
    </fieldset>
  );
}
