import { ConversationList, useDevices, useSelectedConversation } from "@conclave/client/react";
import { describeData } from "./cards.tsx";
import { Conversation } from "./Conversation.tsx";
import { Devices } from "./Devices.tsx";
import { NewConversation } from "./NewConversation.tsx";
import { Orders } from "./Orders.tsx";
import { Page } from "./Page.tsx";

/** The conversation list and the open conversation. Narrow screens show only one at a time: see style.css. */
export function App({ user }: { user: string }) {
  const { address, select } = useSelectedConversation();

  return (
    <Page user={user}>
      <main className="inbox" data-shows={address ? "chat" : "list"}>
        <aside>
          <OtherDevices />
          <NewConversation />
          <ConversationList selected={address} onSelect={select} describeData={describeData} />
          <Orders />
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

/**
 * A note that explains why the conversations on the user's other devices are missing here, since users expect to see
 * them.
 */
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
