import type { Row } from "@conclave/client/app";
import { Chat, type PostText, useConversation, useSelectedConversation } from "@conclave/client/react";
import "./assistant.css";
import { ASSISTANT, describeData, renderData } from "./cards.tsx";
import { Draft } from "./Draft.tsx";
import { Markdown } from "./Markdown.tsx";
import { ModelSetup } from "./ModelSetup.tsx";
import { Action } from "./parts.tsx";

/** Markdown can hide signed words, so only the assistant's text is formatted. The text above a card needs no formatting. */
function renderText({ text, row }: PostText) {
  return row.from === ASSISTANT && row.parts.length === 1 && <Markdown text={text} />;
}

/** Returns the user's latest message, if the assistant has received it and not answered yet. A card's Yes or No has no draft. */
function findUnanswered(rows: readonly Row[]) {
  const latest = rows.findLast(({ mine, quotation }) => mine && quotation === undefined);
  if (latest?.status !== "certified") return undefined;
  const isAnswer = ({ from, quotation }: Row) =>
    from === ASSISTANT && typeof quotation === "object" && quotation.hash === latest.hash;
  return rows.some(isAnswer) ? undefined : latest;
}

/** The open conversation. With the assistant, it also has the draft of the next answer, and the button "New chat". */
export function Conversation() {
  const { address, select } = useSelectedConversation();
  const { members, rows, hasNewer, isEnded, send } = useConversation(address);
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
        {hasAssistant && (
          <Action className="new-chat" run={() => send("New chat")}>
            New chat
          </Action>
        )}
      </Chat>
    </>
  );
}
