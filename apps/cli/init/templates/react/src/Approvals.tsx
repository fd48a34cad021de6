import { type Approval, useApprovals } from "@conclave/client/react";
import { useEffect } from "react";
import { EndedCard, OpenCard } from "./ApprovalCard.tsx";
import { Action } from "./parts.tsx";
import { SHOP, startOrder } from "./shop.ts";

const hasEnded = ({ status }: Approval) => !["open", "sending", "sent"].includes(status);

/** The open requests, and below them the history. Keep the list's order: `isReady` relies on it. */
export function Approvals() {
  const { isLoading, requests, hasOlder, loadOlder } = useApprovals({ from: [SHOP] });
  const open = requests.filter((request) => !hasEnded(request));
  const ended = requests.filter(hasEnded);

  // A decision that is still being sent would leave only at the next visit.
  const isSending = open.some(({ status }) => status === "sending");
  useEffect(() => {
    if (!isSending) return;
    const warn = (event: Event) => event.preventDefault();
    addEventListener("beforeunload", warn);
    return () => removeEventListener("beforeunload", warn);
  }, [isSending]);

  return (
    <>
      <section aria-labelledby="approvals">
        <div className="row">
          <h2 id="approvals">Approvals</h2>
          <Action run={startOrder}>Start a purchase</Action>
        </div>
        {open.length === 0 && (
          <p className="empty">
            {isLoading ? "Loading…" : "Nothing to approve. Start a purchase, and the shop asks you."}
          </p>
        )}
        {open.map((request) => (
          <OpenCard key={request.id} request={request} />
        ))}
      </section>

      <section className="history" aria-labelledby="history" hidden={ended.length === 0}>
        <div className="row">
          <h2 id="history">History</h2>
          <a href="/conclave/verify/" target="_blank">
            Check a receipt
          </a>
        </div>
        {ended.map((request) => (
          <EndedCard key={request.id} request={request} />
        ))}
        {hasOlder && <Action run={loadOlder}>Show older requests</Action>}
      </section>
    </>
  );
}
