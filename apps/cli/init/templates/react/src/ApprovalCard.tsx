import type { Approval } from "@conclave/client/react";
import { useState } from "react";
import { nameOf } from "./names.ts";
import { Action, save, Time } from "./parts.tsx";
import { cancelOrder } from "./shop.ts";
import { type Edit, Subject } from "./Subject.tsx";

const STATUS: Record<Approval["status"], string> = {
  open: "Waiting for you",
  sending: "Sending your decision",
  sent: "Your decision is sent",
  approved: "Approved",
  edited: "Approved with changes",
  rejected: "Rejected",
  withdrawn: "Withdrawn",
  expired: "Expired",
  disputed: "Two outcomes were signed",
  unknown: "Not known on this device",
};

export function OpenCard({ request }: { request: Approval }) {
  const { text, status, isReady, decision } = request;
  const [edit, setEdit] = useState<Edit>({});

  return (
    <article className="card approval" data-status={status} aria-label={text}>
      <div className="row">
        <Asking request={request} />
        <Badge status={status} />
      </div>
      <h3>{text}</h3>
      {status === "open" ? (
        <Subject request={request} onEdit={(change) => setEdit({ ...edit, ...change })} />
      ) : (
        <Subject request={request} edit={decision?.edit} />
      )}
      {status === "sent" && decision?.verdict === "approve" && request.need > 1 && (
        <p className="quiet">
          You have approved. The request ends when {request.need} people have, or when one rejects it.
        </p>
      )}
      {/* A request that has just appeared or moved is not ready, so that nobody can slide it under a finger. */}
      <footer>
        <Action className="primary" disabled={!isReady} run={() => request.approve({ edit })}>
          Approve
        </Action>
        <Action disabled={!isReady} run={request.reject}>
          Reject
        </Action>
        <Action className="link" disabled={status === "open" && !isReady} run={() => cancelOrder(request.key)}>
          Cancel the order
        </Action>
      </footer>
    </article>
  );
}

export function EndedCard({ request }: { request: Approval }) {
  const { text, status, decisions, decidedAt, note } = request;

  return (
    <article className="card ended" data-status={status} aria-label={text}>
      <div className="row">
        <h3>{text}</h3>
        <Badge status={status} />
      </div>
      <div className="row">
        <details>
          <summary>
            <Time at={decidedAt ?? request.askedAt} />
          </summary>
          <div>
            <Asking request={request} />
            <Subject request={request} edit={decisions[0]?.edit} />
            {decisions.map(({ by, verdict, note }) => (
              <p key={by}>
                {nameOf(by)} has {verdict === "approve" ? "approved" : "rejected"} it. {note && <q>{note}</q>}
              </p>
            ))}
            {status === "withdrawn" && (
              <p>
                {nameOf(request.asker)} has withdrawn it. {note && <q>{note}</q>}
              </p>
            )}
          </div>
        </details>
        {decidedAt !== undefined && (
          <Action run={async () => save(await request.receipt(), "receipt.json")}>Save the receipt</Action>
        )}
      </div>
    </article>
  );
}

/** Who asks whom, and how many of them must approve. */
function Asking({ request: { asker, to, need, askedAt, expiresAt } }: { request: Approval }) {
  return (
    <p className="asking">
      <b>{nameOf(asker)}</b> asks {to.map(nameOf).join(", ")}
      {to.length > 1 && ` (${need} of ${to.length} must approve)`}
      <small>
        <Time at={askedAt} /> · deadline <Time at={expiresAt} />
      </small>
    </p>
  );
}

function Badge({ status }: { status: Approval["status"] }) {
  return (
    <span className="badge" role="status">
      {STATUS[status]}
    </span>
  );
}
