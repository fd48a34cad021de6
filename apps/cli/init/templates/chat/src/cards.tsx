// Renders the assistant's order proposals, which worker/orders.ts sends as data parts.

import { readContent } from "@conclave/client";
import type { Row } from "@conclave/client/app";
import {
  type DataCard,
  useConnection,
  useConversation,
  useEndpoint,
  useSelectedConversation,
} from "@conclave/client/react";
import { useEffect, useState } from "react";

export const ASSISTANT = "agent:assistant";

/** How long a proposal stays open for an answer. Must match worker/orders.ts. */
const OPEN_MS = 86_400_000;

/**
 * Parses an order proposal, or returns `undefined`. Anyone can send arbitrary data, so this accepts only data from the
 * assistant, and only if the card would display every field.
 */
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

function Proposal({ item, user, row, replies, canReply, reply }: { item: string; user: string } & DataCard) {
  const isAsked = useConnection().user === user;
  const answer = replies.find(({ from }) => from === user);
  const state = useProposalState(row, user);
  return (
    <div className="proposal">
      <h3>
        Order <bdi>{item}</bdi>
      </h3>
      <p className="quiet">For {user.replace("user:", "")}</p>
      {answer && <p>Answered: {answer.text}</p>}
      {!answer && state === "replaced" && <p>Replaced by a newer question</p>}
      {!answer && state === "expired" && <p>Expired</p>}
      {!answer && state === "open" && isAsked && (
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

/**
 * Returns the state of a proposal. It stays open for a day, or until the assistant makes another proposal to the same
 * user.
 */
function useProposalState(proposal: Row, user: string) {
  const { rows, isLoading } = useConversation(useSelectedConversation().address);
  const hasExpired = useHasPassed((proposal.at ?? 0) + OPEN_MS);
  if (isLoading) return "loading";
  if (rows.findLast((row) => isProposalFor(row, user))?.hash !== proposal.hash) return "replaced";
  return hasExpired ? "expired" : "open";
}

function isProposalFor(row: Row, user: string) {
  // oxlint-disable-next-line conclave/no-raw-content -- The data is only compared here, and not shown.
  return readContent(row.content).data.some((data) => readProposal(data, row.from)?.user === user);
}

/** Returns whether `time` has passed on the backend's clock, and re-renders the component when it does. */
function useHasPassed(time: number) {
  const endpoint = useEndpoint();
  const [hasElapsed, setHasElapsed] = useState(false);
  useEffect(() => {
    if (!endpoint) return;
    // Estimate: this only updates the card, and the agent enforces the deadline itself.
    const timer = setTimeout(() => setHasElapsed(true), Math.max(time - endpoint.now(), 0));
    return () => clearTimeout(timer);
  }, [endpoint, time]);
  return hasElapsed;
}
