import { type Approval, ApprovalCard, useApprovals } from "@conclave/approvals/react";
import { useConnection } from "@conclave/client/react";
import { nameOf } from "./names.ts";
import { Action, messageOf } from "./parts.tsx";
import { APPROVALS, cancelOrder, startOrder } from "./shop.ts";

/** Replaces some of the card's words. Its colours are in style.css. */
const WORDS = { party: nameOf };

const hasEnded = ({ status }: Approval) => !["open", "sending", "sent"].includes(status);

/** The open requests, and below them the history. Keep the list's order: `isReady` relies on it. */
export function Approvals() {
  const { error, isCatchingUp, requests, hasOlder, loadOlder, historyError } = useApprovals(APPROVALS);
  const { status } = useConnection();
  const open = requests.filter((request) => !hasEnded(request));
  const ended = requests.filter(hasEnded);

  return (
    <>
      <section aria-labelledby="approvals">
        <div className="row">
          <h2 id="approvals">Approvals</h2>
          <Action run={startOrder}>Start a purchase</Action>
        </div>
        {/* In any other status, Page.tsx says what is wrong. */}
        {error && status === "online" && <p role="alert">{messageOf(error)}</p>}
        {open.length === 0 && !error && (
          <p className="empty">
            {isCatchingUp ? "Catching up…" : "Nothing to approve. Start a purchase, and the shop asks you."}
          </p>
        )}
        {open.map((request) => (
          <ApprovalCard key={request.id} request={request} words={WORDS}>
            <Action
              className="link"
              disabled={request.status === "open" && !request.isReady}
              run={() => cancelOrder(request.key)}
            >
              Cancel the order
            </Action>
          </ApprovalCard>
        ))}
        {/* Below the cards, so that none moves when this line goes. */}
        {open.length > 0 && isCatchingUp && <p className="empty">Catching up…</p>}
      </section>

      <section className="history" aria-labelledby="history" hidden={ended.length === 0 && !historyError}>
        <div className="row">
          <h2 id="history">History</h2>
          <a href="/conclave/verify/" target="_blank">
            Check a receipt
          </a>
        </div>
        {ended.map((request) => (
          <ApprovalCard key={request.id} request={request} words={WORDS} />
        ))}
        {historyError && (
          <div className="row">
            <p className="empty">Some older requests may be missing: {messageOf(historyError)}</p>
            {historyError.retryable && <Action run={loadOlder}>Load them</Action>}
          </div>
        )}
        {hasOlder && <Action run={loadOlder}>Show older requests</Action>}
      </section>
    </>
  );
}
