import type { Approval } from "@conclave/client/app";
import { Action, save, Time } from "./parts.tsx";

const STATUS = {
  open: "Waiting for you",
  sending: "Sending your decision",
  sent: "Your decision is sent",
  disputed: "Disputed",
  edited: "Approved with changes",
  withdrawn: "Withdrawn",
  unknown: "Not known on this device",
  approved: "Approved",
  rejected: "Rejected",
  expired: "Expired",
};

/** Shows the text, the input and the files. Show all three, because a decision covers all three. */
export function ApprovalCard({ approval }: { approval: Approval }) {
  const { asker, text, input, files, status } = approval;

  return (
    <article className="card approval" data-status={status} aria-label={text}>
      <div className="row">
        <span className="asker">
          {asker}
          <small>
            <Time at={approval.askedAt} />
          </small>
        </span>
        <span className="badge" role="status">
          {STATUS[status]}
        </span>
      </div>
      <h3>{text}</h3>
      {input !== undefined && <Input input={input} />}
      {files.map((file, at) => (
        <Action key={at} className="file" run={async () => save(await file.blob(), file.name)}>
          {file.name} <span className="quiet">{Math.ceil(file.size / 1000)} kB</span>
        </Action>
      ))}

      {approval.isReady && (
        <footer>
          <Action className="primary" run={() => approval.approve()}>
            Approve
          </Action>
          <Action run={() => approval.reject()}>Reject</Action>
          <span className="quiet">
            Open until <Time at={approval.expiresAt} />
          </span>
        </footer>
      )}
      {approval.decidedAt !== undefined && (
        <footer>
          <Action run={async () => save(await approval.receipt(), "receipt.jsonl")}>Save the receipt</Action>
          <a href="/conclave/verify/" target="_blank">
            Check a receipt
          </a>
        </footer>
      )}
    </article>
  );
}

/** The input is any JSON. An object gets one entry for each field. */
function Input({ input }: { input: unknown }) {
  const isObject = typeof input === "object" && input !== null && !Array.isArray(input);
  return (
    <dl>
      {Object.entries(isObject ? input : { input }).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{typeof value === "string" ? value : JSON.stringify(value)}</dd>
        </div>
      ))}
    </dl>
  );
}
