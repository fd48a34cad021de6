import { Chat, useConnection, useConversation } from "@conclave/client/react";
import { Approvals } from "./Approvals.tsx";
import { Devices } from "./Devices.tsx";
import { Notifications } from "./Notifications.tsx";
import { Page } from "./Page.tsx";
import { SHOP } from "./shop.ts";

export function App({ user }: { user: string }) {
  const { status } = useConnection();
  // The shop registers its name at the first order. Until then, nobody can write to it.
  const hasShopWritten = useConversation(SHOP).rows.length > 0;

  return (
    <Page user={user}>
      <main className="columns">
        <div>
          <Approvals />
        </div>
        <aside hidden={status === "failed"}>
          {hasShopWritten && <Chat address={SHOP} verifyUrl="/conclave/verify/" />}
          <Devices>
            <Notifications title="News from the shop" />
          </Devices>
        </aside>
      </main>
    </Page>
  );
}
