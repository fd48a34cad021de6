import { useApprovals, useConnection } from "@conclave/client/react";
import { ApprovalCard } from "./ApprovalCard.tsx";
import { Devices } from "./Devices.tsx";
import { Messages } from "./Messages.tsx";
import { Action } from "./parts.tsx";

const SHOP = "agent:shop";

async function startOrder() {
  const response = await fetch("/api/orders", { method: "POST" });
  if (!response.ok) throw new Error(`The order failed with the status ${response.status}.`);
}

export function App({ user }: { user: string }) {
  const { status, error, retry, reset } = useConnection();
  const { isLoading, requests: approvals } = useApprovals({ from: [SHOP] });

  return (
    <>
      <header>
        <img src="/favicon.svg" alt="" width="28" height="28" />
        <h1>Purchases</h1>
        <span className="connection" role="status" data-status={status}>
          {status}
        </span>
        <form method="post" action="/api/logout">
          <span className="quiet">{user}</span>
          <button>Sign out</button>
        </form>
      </header>

      <main className="columns">
        <section aria-labelledby="approvals">
          <div className="row">
            <h2 id="approvals">Approvals</h2>
            <Action run={startOrder}>Start a purchase</Action>
          </div>
          {status === "failed" && (
            <div role="alert" className="row">
              {error?.message} <Action run={retry}>Try again</Action>
            </div>
          )}
          {status === "retired" && (
            <div role="alert" className="row">
              This device is retired. <Action run={reset}>Delete its history and start again</Action>
            </div>
          )}
          {!isLoading && approvals.length === 0 && (
            <p className="empty">Nothing to approve. Start a purchase, and the agent asks you.</p>
          )}
          {approvals.map((approval) => (
            <ApprovalCard key={approval.id} approval={approval} />
          ))}
        </section>

        <aside>
          <Messages address={SHOP} />
          <Devices />
        </aside>
      </main>
    </>
  );
}
