import { ConclaveError, type UserAddress } from "@conclave/client";
import { ConversationList, useConnection, useDevices, useSelectedConversation } from "@conclave/client/react";
import { type ReactNode, useState } from "react";
import { describeData } from "./cards.tsx";
import { Conversation } from "./Conversation.tsx";
import { Devices } from "./Devices.tsx";
import { NewConversation } from "./NewConversation.tsx";
import { Orders } from "./Orders.tsx";
import { Page } from "./Page.tsx";

/** The conversation list and the open conversation. Narrow screens show only one at a time: see style.css. */
export function App({ user, name, signIn }: { user: UserAddress; name: string; signIn: ReactNode }) {
  const { address, select } = useSelectedConversation();
  const { isSignedOut, status, error } = useConnection();
  const [hasOpened, setHasOpened] = useState(false);
  if (!hasOpened && status !== "opening" && status !== "failed") setHasOpened(true);
  // This is true in every tab, however the session ended. Render anything that belongs to the user below this check.
  if (isSignedOut) {
    // If the backend rejects the login that the page started with, such as a suspended user's, signing in won't help.
    const isRejected = !hasOpened && error instanceof ConclaveError && (error.code === "no-user" || error.cause);
    return (
      <>
        {isRejected ? <p role="alert">The chat did not accept your login: {error.message}</p> : null}
        {signIn}
      </>
    );
  }

  return (
    <Page name={name}>
      <main className="inbox" data-shows={address ? "chat" : "list"}>
        <aside>
          <OtherDevices />
          <NewConversation />
          <ConversationList selected={address} onSelect={select} describeData={describeData} />
          <Orders user={user} />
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
