// Draws the assistant's proposals, which worker/assistant.ts sends as data.

import { type DataCard, useConnection } from "@conclave/client/react";

const ASSISTANT = "agent:assistant";

/** Anybody can send any data. So this accepts only the assistant's, and only if the card shows every field. */
function readProposal(data: unknown, from: string) {
  if (from !== ASSISTANT) return undefined;
  const { order: item, for: user, ...others } = Object(data);
  const isExact = typeof item === "string" && typeof user === "string" && Object.keys(others).length === 0;
  return isExact ? { item, user } : undefined;
}

export function describeData(data: unknown, from: string) {
  const proposal = readProposal(data, from);
  return proposal && `Order ${proposal.item}`;
}

export function renderData(card: DataCard) {
  const proposal = readProposal(card.data, card.row.from);
  return proposal && <Proposal {...proposal} {...card} />;
}

function Proposal({ item, user, replies, canReply, reply }: { item: string; user: string } & DataCard) {
  const isAsked = useConnection().user === user;
  const answer = replies.find(({ from }) => from === user);
  return (
    <div className="proposal">
      <h3>
        Order <bdi>{item}</bdi>
      </h3>
      <p className="quiet">For {user.replace("user:", "")}</p>
      {answer && <p>Answered: {answer.text}</p>}
      {!answer && isAsked && (
        <fieldset disabled={!canReply}>
          <button className="primary" onClick={() => reply("Yes")}>
            Yes
          </button>
          <button onClick={() => reply("No")}>No</button>
        </fieldset>
      )}
    </div>
  );
}
