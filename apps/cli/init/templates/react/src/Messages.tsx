import { type Address, markHidden } from "@conclave/client";
import { useConversation } from "@conclave/client/react";
import { useState } from "react";
import { nameOf } from "./names.ts";
import { Action, Time, useAction } from "./parts.tsx";

const STATUS = { waiting: " · sending", sent: "", certified: "", failed: " · failed" };

/** This device's chat with the agent. Its requests and your decisions are in the same conversation, but have cards of their own. */
export function Messages({ address }: { address: Address }) {
  const { rows, hasOlder, loadOlder, send } = useConversation(address, { markRead: true });
  const messages = rows.filter((row) => row.kind === "message");
  const [text, setText] = useState("");
  const sending = useAction(async () => {
    // Cleared first, because the user may type again before the message is stored.
    setText("");
    // An export must not claim that the user has seen the rows which this chat leaves out.
    await send(text, { shown: messages }).catch((error: unknown) => {
      setText((typed) => typed || text);
      throw error;
    });
  });

  return (
    <section className="card" aria-labelledby="messages">
      <h2 id="messages">Messages</h2>
      {messages.length === 0 && <p className="quiet">No messages on this device yet.</p>}
      <div
        className="messages"
        role="log"
        aria-labelledby="messages"
        tabIndex={0}
        hidden={messages.length === 0 && !hasOlder}
      >
        <ol>
          {hasOlder && (
            <li>
              <Action run={loadOlder}>Show older messages</Action>
            </li>
          )}
          {messages.map((row, index) => (
            <li key={row.key} className={row.mine ? "mine" : undefined} data-status={row.status}>
              {row.replyTo && row.replyTo !== messages[index - 1]?.hash && (
                <small>In reply to: {rows.find(({ hash }) => hash === row.replyTo)?.text ?? "an earlier post"}</small>
              )}
              <p>{[row.text, ...row.files.map((file) => `File: ${markHidden(file.name)}`)].join("\n").trim()}</p>
              <small>
                {row.mine ? "you" : nameOf(row.from)}
                {row.isRetired ? " · retired or suspended device" : STATUS[row.status]}{" "}
                <Time at={row.receivedAt ?? row.at} />
                {!row.mine && row.receivedAt === undefined && row.at !== undefined && ", by the sender's word"}
              </small>
            </li>
          ))}
        </ol>
      </div>
      <form
        className="composer"
        hidden={rows.length === 0}
        onSubmit={(event) => {
          event.preventDefault();
          sending.start();
        }}
      >
        <input
          aria-label="Message"
          placeholder="Write to the shop"
          value={text}
          onChange={({ target }) => setText(target.value)}
          required
        />
        <button>Send</button>
      </form>
      {sending.problem}
    </section>
  );
}
