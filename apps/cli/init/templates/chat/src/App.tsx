import { ConversationList, useDevices, useSelectedConversation } from "@conclave/client/react";
import { describeData } from "./cards.tsx";
import { Conversation } from "./Conversation.tsx";
import { Devices } from "./Devices.tsx";
import { NewConversation } from "./NewConversation.tsx";
import { Page } from "./Page.tsx";

/** The list and the open conversation. A narrow screen shows one of the two: see style.css. */
export function App({ user }: { user: string }) {
  const { address, select } = useSelectedConversation();

  return (
    <Page user={user}>
      <main className="inbox" data-shows={address ? "chat" : "list"}>
        <aside>
          <OtherDevices />
          <NewConversation />
          <ConversationList selected={address} onSelect={select} describeData={describeData} />
          <Devices />
        </aside>
        <div className="conversation">
          <a href="#">← Conversations</a>
          <Conversation />
        </div>
      </main>
    </Page>
  );
}

/** Somebody who signs in on a second device expects the first one's conversations. This says why they are missing. */
function OtherDevices() {
  const { devices = [] } = useDevices();
  if (!devices.some(({ isCurrent, state }) => !isCurrent && state !== "retired")) return null;
  return (
    <p className="note">
      You have also signed in on another device. Its conversations are not here, because only the devices in a
      conversation have its keys.
    </p>
  );
}
