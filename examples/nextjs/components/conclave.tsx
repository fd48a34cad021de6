"use client";

import { ConclaveProvider, useConnection } from "@conclave/client/react";
import type { ReactNode } from "react";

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
