// The conversations in which this browser is a member, with the current one first. The witness decides which that is.
import { type Address, ConclaveError, type Endpoint } from "@conclave/client";
import { addressWith, deviceOf } from "@conclave/client/app";
import { Chat, CHAT_LABELS, type ChatLabels } from "@conclave/client/react";
import { useState } from "react";
import type { Agreement, Conversation, LiveDeal } from "../rules/types.ts";
import { useLoaded } from "./api.ts";

type Props = { deal: LiveDeal; agreement?: Agreement; user: string; endpoint: Endpoint };

const HOW_TO_ACCEPT = `No agreement yet. To accept the last message you received, write only “I accept”, and wait for
  this line to change. If it does not, ask for the offer again.`;
const SIZE_LIMIT = "Each file can be up to 8 MiB, so that the witness can keep a copy.";
const hasCode = (error: unknown, code: string) => error instanceof ConclaveError && error.code === code;

export function Room({ deal, agreement, user, endpoint }: Props) {
  // The group that this user has chosen since the deal last moved. It becomes current with its next certified post.
  const [draft, setDraft] = useState<{ address: Address; movedAt: number }>();
  const [moves, setMoves] = useState(0);
  const choose = (address: Address) => setDraft({ address, movedAt: deal.movedAt });
  const side = 1 - deal.users.indexOf(user);
  const other = deal.users[side];
  const isOpen = deal.closedAt === undefined;
  const own = deal.conversations.filter(({ devices }) => devices.includes(endpoint.address));
  const current = own.find(({ address }) => address === deal.current);
  const isNew = (one: Conversation) => !one.hasCertified && one.begunAt > deal.movedAt;
  const chosen = draft?.movedAt === deal.movedAt ? draft : own.findLast((one) => isNew(one) && one.begunBy === user);
  const shown = isOpen ? (chosen ?? current)?.address : undefined;
  // Keep the user's own posts visible, even in conversations where none was certified.
  const visible = own.filter((one) => one === current || one.hasCertified || one.begunBy === user);
  const rest = visible.filter(({ address }) => address !== shown);

  // The witness has checked the members of each conversation that it lists.
  const admitted = own.find(({ address }) => address === shown)?.address;
  const accepting = useLoaded(`${admitted}`, async () => admitted && endpoint.accept(admitted));
  // Continues the deal in this browser, which needs no click for the first conversation. The other user has not moved,
  // so their device is kept if it can still sign. Otherwise, the Registry supplies the one that they used last.
  const { error = accepting.error } = useLoaded(`${moves}`, async () => {
    if (!isOpen || (moves === 0 && deal.current)) return;
    const kept = deal.devices[side];
    const device = kept && (await deviceOf(endpoint, kept, { maxAgeMs: 0 }));
    const partner = device?.state === "active" || device?.state === "idle" ? kept : (`user:${other}` as const);
    const address = await addressWith(endpoint, [partner, ...deal.witnesses]);
    // Keep any conversation that the user has chosen during the lookup.
    setDraft((latest) => (latest === draft ? { address, movedAt: deal.movedAt } : latest));
  });
  const problem = hasCode(error, "unknown-agent") ? `${other} must sign in once before you can write.` : error?.message;

  const labels: Partial<ChatLabels> = {
    displayName: (party) => deal.names[party] ?? party,
    sent: isOpen ? CHAT_LABELS.sent : "Not certified, because the deal was closed",
    fileSizeLimit: () => SIZE_LIMIT,
    error: (thrown) => (hasCode(thrown, "too-large") ? SIZE_LIMIT : CHAT_LABELS.error(thrown)),
  };
  const footer = <mark role="status">{agreement ? "You have an agreement. See the records." : HOW_TO_ACCEPT}</mark>;
  return (
    <div className="room">
      <p>Support can read all messages.</p>
      {isOpen && deal.conversations.some((one) => isNew(one) && one.begunBy === other) && (
        <p className="card">{other} has asked for a new conversation. It will start once you have both been online.</p>
      )}
      {problem && <p role="alert">{problem}</p>}
      {shown && <Chat key={shown} address={shown} labels={labels} footer={footer} onSelect={choose} />}
      {isOpen && !shown && deal.current && <p>Writing here ends the conversation in your other browser.</p>}
      {isOpen && !shown && <button onClick={() => setMoves(moves + 1)}>{error ? "Try again" : "Continue here"}</button>}
      {rest.toReversed().map(({ address }) => (
        <section key={address} aria-label="An earlier conversation">
          <Chat address={address} labels={labels} isEnded={!isOpen || address !== deal.current} />
          {/* Posting here does not need the other user's signature, whereas they could refuse a new conversation. */}
          {isOpen && !current && <button onClick={() => choose(address)}>Write here again</button>}
        </section>
      ))}
    </div>
  );
}
