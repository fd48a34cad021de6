"use client";

import type { Address, AgentAddress } from "@conclave/client";
import { addressWith, type Party } from "@conclave/client/app";
import {
  CHAT_LABELS,
  Chat,
  type DataCard,
  useConnection,
  useConversation,
  useConversations,
  useEndpoint,
} from "@conclave/client/react";
import { type ReactNode, useMemo, useState } from "react";
import { type Offer, offerContent, parseOffer } from "@/lib/conclave/offers";

interface DealChatProps {
  /** The id of the deal's other user. */
  partner: string;
  /** The result of `witnessNames` for the deal. */
  witnesses: readonly [string, string];
  /** An offer that this user can send. */
  offer?: Offer;
}

/** Shows a deal's conversations on this device. Its button starts one with the device that the partner used last. */
export function DealChat({ partner, witnesses: [first, second], offer }: DealChatProps): ReactNode {
  const endpoint = useEndpoint();
  const { error } = useConnection();
  const { conversations } = useConversations();
  // A new conversation is not listed until it has a post. The key is its deal's witness, as the props can change.
  const [started, setStarted] = useState<Record<string, Address>>({});

  const witnesses = useMemo((): AgentAddress[] => [`agent:${first}`, `agent:${second}`], [first, second]);
  const parties: Party[] = [`user:${partner}`, ...witnesses];
  const addresses: Address[] = conversations
    .filter(({ members }) => members.length === parties.length && parties.every((party) => members.includes(party)))
    .map(({ sharedAddress }) => sharedAddress);
  const newest = started[first];
  if (newest && !addresses.includes(newest)) addresses.unshift(newest);

  const show = (address: Address) => setStarted((all) => ({ ...all, [first]: address }));
  return (
    <section>
      <p>Two witnesses keep every message, and support can read them.</p>
      {error && <p role="alert">{CHAT_LABELS.error(error)}</p>}
      {endpoint && <button onClick={() => addressWith(endpoint, parties).then(show, alert)}>Write to {partner}</button>}
      {addresses.map((address) => (
        <Chat key={address} address={address} isExpected witnesses={witnesses} renderData={offerCard} onSelect={show}>
          {offer && <SendOffer address={address} offer={offer} />}
        </Chat>
      ))}
    </section>
  );
}

function SendOffer({ address, offer }: { address: Address; offer: Offer }): ReactNode {
  const { send } = useConversation(address);
  return <button onClick={() => send(offerContent("offer", offer)).catch(alert)}>Send the offer</button>;
}

/** Draws only the posts that `readOffer` accepts on the server. The chat shows any other data as JSON. */
function offerCard({ data, row, canReply, reply }: DataCard): ReactNode {
  const part = parseOffer(data);
  if (part === undefined || row.parts.length !== 1) return undefined;
  return (
    <p>
      {part.kind === "offer" ? "Offer" : "Accepted"}: <bdi>{part.terms}</bdi>{" "}
      {part.kind === "offer" && !row.mine && (
        <button disabled={!canReply} onClick={() => reply(offerContent("acceptance", part))}>
          Accept the offer
        </button>
      )}
    </p>
  );
}
