"use client";

import type { Address } from "@conclave/client";
import { addressWith, type Party } from "@conclave/client/app";
import {
  CHAT_LABELS,
  Chat,
  ConclaveProvider,
  useConnection,
  useConversations,
  useEndpoint,
} from "@conclave/client/react";
import { type ReactNode, useState } from "react";

const CONCLAVE_URL = `${process.env.NEXT_PUBLIC_WORKER_URL}/conclave`;

/** Returns a login token, or `null` if nobody is signed in. The browser's HTTP cache answers most calls. */
async function fetchToken(): Promise<string | null> {
  const response = await fetch("/api/conclave/token");
  if (!response.ok) throw new Error(`the token route responded with ${response.status}`);
  return ((await response.json()) as { token: string | null }).token;
}

interface ConclaveProps {
  /** The id that `userOf` returns. */
  user: string;
  /** Ends the session and deletes its cookie. It must reject if that fails, and must not redirect. */
  logOut: () => Promise<void>;
  children: ReactNode;
}

/** Makes this browser one of the user's devices. */
export function Conclave({ user, logOut, children }: ConclaveProps): ReactNode {
  return (
    <ConclaveProvider url={CONCLAVE_URL} user={`user:${user}`} credential={fetchToken} logOut={logOut}>
      {children}
    </ConclaveProvider>
  );
}

export function SignOutButton(): ReactNode {
  const { signOut } = useConnection();
  return <button onClick={() => signOut().then(() => location.reload(), alert)}>Sign out</button>;
}

interface DealChatProps {
  /** The id of the deal's other user. */
  partner: string;
  /** The result of `witnessNames` for the deal. */
  witnesses: readonly [string, string];
}

/** Shows a deal's conversations on this device. Its button starts one with the device that the partner used last. */
export function DealChat({ partner, witnesses: [first, second] }: DealChatProps): ReactNode {
  const endpoint = useEndpoint();
  const { error } = useConnection();
  const { conversations } = useConversations();
  // A new conversation is not listed until it has a post. The key is its deal's witness, as the props can change.
  const [started, setStarted] = useState<Record<string, Address>>({});

  const parties: Party[] = [`user:${partner}`, `agent:${first}`, `agent:${second}`];
  const addresses: Address[] = conversations
    .filter(({ members }) => members.length === parties.length && parties.every((party) => members.includes(party)))
    .map(({ sharedAddress }) => sharedAddress);
  const newest = started[first];
  if (newest && !addresses.includes(newest)) addresses.unshift(newest);

  const names: Record<string, string> = { [`agent:${first}`]: "Witness A", [`agent:${second}`]: "Witness B" };
  const labels = { displayName: (party: Party) => names[party] ?? CHAT_LABELS.displayName(party) };
  const show = (address: Address) => setStarted((all) => ({ ...all, [first]: address }));
  return (
    <section>
      <p>Two witnesses keep every message, and support can read them.</p>
      {error && <p role="alert">{CHAT_LABELS.error(error)}</p>}
      {endpoint && <button onClick={() => addressWith(endpoint, parties).then(show, alert)}>Write to {partner}</button>}
      {addresses.map((address) => (
        <Chat key={address} address={address} labels={labels} onSelect={show} />
      ))}
    </section>
  );
}
