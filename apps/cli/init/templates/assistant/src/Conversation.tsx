import type { Row } from "@conclave/client/app";
import { Chat, type PostText, useConversation, useSelectedConversation } from "@conclave/client/react";
import "./assistant.css";
import { ASSISTANT, describeData, renderData } from "./cards.tsx";
import { Draft } from "./Draft.tsx";
import { Markdown } from "./Markdown.tsx";
import { ModelSetup } from "./ModelSetup.tsx";
import { Action } from "./parts.tsx";

/**
 * Renders the assistant's text-only posts as Markdown. Other authors' posts stay unformatted, because Markdown could
 * hide part of the text that they signed. A card's text stays unformatted too, because it states the terms.
 */
function renderText({ text, row }: PostText) {
  return row.from === ASSISTANT && row.parts.length === 1 && <Markdown text={text} />;
}

/**
 * Returns the user's latest message if the assistant has received it but not yet replied. Pressing Yes or No on an
 * order proposal does not count, because the model writes no draft in reply to it.
 */
function findUnanswered(rows: readonly Row[]) {
  const latest = rows.findLast(({ mine, quotation }) => mine && quotation === undefined);
  if (latest?.status !== "certified") return undefined;
  const isAnswer = ({ from, quotation }: Row) =>
    from === ASSISTANT && typeof quotation === "object" && quotation.hash === latest.hash;
  return rows.some(isAnswer) ? undefined : latest;
}

/**
 * The open conversation. If the assistant is a member, it also shows the draft of the next reply and a "New chat"
 * button.
 */
export function Conversation() {
  const { address, select } = useSelectedConversation();
  const { members, rows, hasNewer, isEnded, invitation, send } = useConversation(address);
  const hasAssistant = !isEnded && members.some(({ agent }) => agent === ASSISTANT);
  const unanswered = hasAssistant && !hasNewer ? findUnanswered(rows) : undefined;

  return (
    <>
      {(hasAssistant || !address) && <ModelSetup />}
      <Chat
        address={address}
        onSelect={select}
        renderData={renderData}
        describeData={describeData}
        renderText={renderText}
        renderAfter={(row) => row.key === unanswered?.key && <Draft post={row.hash} />}
        verifyUrl="/conclave/verify/"
        autoFocus
      >
        {hasAssistant && !invitation?.isWaiting && (
          <Action className="new-chat" run={() => send("New chat")}>
            New chat
          </Action>
        )}
      </Chat>
    </>
  );
}
