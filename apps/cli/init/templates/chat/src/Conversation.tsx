import { Chat, useSelectedConversation } from "@conclave/client/react";
import { describeData, renderData } from "./cards.tsx";

/** The currently open conversation. */
export function Conversation() {
  const { address, select } = useSelectedConversation();
  return (
    <Chat
      address={address}
      onSelect={select}
      renderData={renderData}
      describeData={describeData}
      verifyUrl="/conclave/verify/"
      autoFocus
    />
  );
}
