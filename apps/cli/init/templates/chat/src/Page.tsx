import { ConclaveError } from "@conclave/client";
import { useConnection, useEndpoint } from "@conclave/client/react";
import type { ReactNode, SubmitEvent } from "react";
import { Action, messageOf } from "./parts.tsx";

/** With these errors, this browser's device does not open again. Only its user may delete it: it may have the only copy of a message. */
const isBeyondRepair = (error: unknown) =>
  error instanceof ConclaveError &&
  ["key-used-elsewhere", "agent-lost", "corrupt", "registry-untrusted"].includes(error.code);

/** The frame around the app: who is signed in, and what is wrong with the connection. */
export function Page({ user, children }: { user: string; children: ReactNode }) {
  const { status, error, retry, reset } = useConnection();
  const endpoint = useEndpoint();

  const askAndReset = () =>
    confirm("Delete all conversations on this device for good? Export those that you need first.") && reset();

  /** The next person at this browser must not get this user's notifications. */
  async function signOut(event: SubmitEvent<HTMLFormElement>) {
    if (!endpoint?.state.push) return;
    const form = event.currentTarget;
    event.preventDefault();
    await endpoint.disablePush().catch(console.warn);
    form.submit();
  }

  return (
    <div className="page">
      <header>
        <img src="/favicon.svg" alt="" width="28" height="28" />
        <h1>{document.title}</h1>
        <span className="connection" role="status" data-status={status}>
          {status}
        </span>
        <form method="post" action="/api/logout" onSubmit={signOut}>
          <span className="quiet">{user}</span>
          <button>Sign out</button>
        </form>
      </header>

      {status === "failed" && (
        <div role="alert" className="row">
          {messageOf(error, "This page keeps trying.")} <Action run={retry}>Try again</Action>
          {isBeyondRepair(error) && <Action run={askAndReset}>Delete this device's history and start again</Action>}
        </div>
      )}
      {status === "offline" && error && <p role="alert">{messageOf(error)}</p>}
      {status === "retired" && (
        <div role="alert" className="row">
          This device is retired. <Action run={askAndReset}>Delete its history and start again</Action>
        </div>
      )}
      {children}
    </div>
  );
}
