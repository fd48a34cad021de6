// Renders the data parts of the assistant's proposals and outcomes as cards. A card never repeats the terms: the chat
// shows them as the post's signed text, so the two cannot disagree.

import {
  type OrderOutcome,
  parseOutcome,
  parseProposal,
  PROPOSAL_LIMITS,
  readProposal,
  type Row,
} from "@conclave/client/app";
import { type DataCard, useConversation, useEndpoint, useSelectedConversation } from "@conclave/client/react";
import { useEffect, useState } from "react";
import { ReceiptLink, StatusBadge } from "./order_parts.tsx";

export const ASSISTANT = "agent:assistant";

const hasReceipt = ({ status }: OrderOutcome) => status !== "cancelled";

/** Returns the words that stand for a card in the conversation list and in quotations, after the post's text. */
export function describeData(data: unknown, from: string) {
  if (from !== ASSISTANT) return undefined;
  if (parseProposal(data)) return "(Yes or No)";
  const outcome = parseOutcome(data);
  return outcome && (hasReceipt(outcome) ? "(with receipt)" : "(no receipt)");
}

export function renderData(card: DataCard) {
  // Anyone can send the same data, so only the assistant's is rendered as a card.
  if (card.row.from !== ASSISTANT) return undefined;
  if (parseProposal(card.data)) return <ProposalCard {...card} />;
  const outcome = parseOutcome(card.data);
  return outcome && <OutcomeCard outcome={outcome} row={card.row} />;
}

/** Returns the post that a row replies to. The assistant's cards are meant for the author of that post. */
const quotedPost = ({ quotation }: Row) => (typeof quotation === "object" ? quotation : undefined);

function ProposalCard({ row, replies, canReply, reply }: DataCard) {
  const asked = quotedPost(row)?.author;
  const isAsked = useEndpoint()?.address === asked;
  const answer = replies.find(({ author }) => author === asked);
  const state = useProposalState(row, answer);
  return (
    <div className="proposal">
      {answer && <p>Answered: {answer.text}</p>}
      {state === "working" && <p className="quiet">Waiting for the assistant…</p>}
      {state === "replaced" && <p>Replaced by a newer question</p>}
      {state === "expired" && <p>Expired</p>}
      {state === "open" && !isAsked && <p>Waiting for an answer</p>}
      {state === "open" && isAsked && (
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

function OutcomeCard({ outcome, row }: { outcome: OrderOutcome; row: Row }) {
  const isMine = useEndpoint()?.address === quotedPost(row)?.author;
  return (
    <div className="outcome row">
      <StatusBadge status={outcome.status} />
      {isMine && hasReceipt(outcome) && <ReceiptLink id={outcome.order} />}
    </div>
  );
}

/**
 * Returns the state of a proposal. It stays open for a day, until too many posts have followed it, or until the
 * assistant makes another proposal to the same member. After a Yes, it is `working` until the assistant has replied.
 */
function useProposalState(proposal: Row, answer: Row | undefined) {
  const { rows, isLoading, hasNewer, isEnded } = useConversation(useSelectedConversation().address);
  const hasExpired = useHasTimePassed((proposal.at ?? 0) + PROPOSAL_LIMITS.openMs);
  const asked = quotedPost(proposal)?.author;
  if (isLoading || !asked) return "loading";
  const fromAssistant = rows.filter(({ from }) => from === ASSISTANT);
  if (answer) {
    const hasReply = hasNewer || fromAssistant.some((row) => quotedPost(row)?.hash === answer.hash);
    return hasReply || isEnded || answer.text !== "Yes" ? "answered" : "working";
  }
  const latest = fromAssistant.findLast((row) => quotedPost(row)?.author === asked && readProposal(row));
  if (latest?.hash !== proposal.hash) return "replaced";
  const laterPosts = rows.length - 1 - rows.indexOf(latest);
  return hasExpired || laterPosts >= PROPOSAL_LIMITS.posts ? "expired" : "open";
}

/** Returns whether `time` has passed on the backend's clock, and re-renders the component when it does. */
function useHasTimePassed(time: number) {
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
