import { ConclaveError } from "@conclave/client";
import { useConnection } from "@conclave/client/react";
import { type ReactNode, useState } from "react";
import { Action, errorMessage, useAction } from "./parts.tsx";

/**
 * Returns whether the error means that this browser's device cannot be opened and retrying will not help. Only the user
 * may decide to delete the device, because it may hold the only copy of a message.
 */
const isUnrecoverable = (error: unknown) =>
  error instanceof ConclaveError &&
  !error.retryable &&
  ["key-used-elsewhere", "agent-lost", "corrupt", "registry-untrusted", "sealed"].includes(error.code);

/** Signs out, which encrypts this device's history until the user's next login unless they choose otherwise. */
function SignOut() {
  const { signOut } = useConnection();
  const [keepReadable, setKeepReadable] = useState(false);
  // The sign-in form has replaced this button by the time that encrypting can fail.
  const warn = (error: unknown) =>
    alert(`You are signed out, but your history on this device could not be encrypted. ${errorMessage(error)}`);
  return (
    <>
      <label className="quiet" title="Otherwise, signing out encrypts your history until you sign in again.">
        <input type="checkbox" checked={keepReadable} onChange={({ target }) => setKeepReadable(target.checked)} />
        Keep readable on this device
      </label>
      <Action run={() => signOut({ keepReadable }).catch(warn)}>Sign out</Action>
    </>
  );
}

/** The frame around the app, which shows the signed-in user and any connection problem. */
export function Page({ name, children }: { name: string; children: ReactNode }) {
  const { status, error, retry, deleteStoreAndReopen } = useConnection();

  // The buttons disappear while the store is being deleted, so the page holds the error.
  const startAgain = useAction(async () => {
    if (!confirm("Permanently delete all conversations on this device? Export any that you need first.")) return;
    await deleteStoreAndReopen().catch((cause) => {
      const isLocked = cause instanceof ConclaveError && cause.code === "store-locked";
      const reason = isLocked ? "Close this app's other tabs and try again." : errorMessage(cause);
      throw new Error(`The history could not be deleted. ${reason}`, { cause });
    });
  });

  return (
    <div className="page">
      <header>
        <img src="/favicon.svg" alt="" width="28" height="28" />
        <h1>{document.title}</h1>
        <span className="connection" role="status" data-status={status}>
          {status}
        </span>
        <div className="account">
          <span className="quiet">{name}</span>
          <SignOut />
        </div>
      </header>

      {status === "failed" && (
        <div role="alert" className="row">
          {errorMessage(error, "This page will keep trying.")} <Action run={retry}>Try again</Action>
          {isUnrecoverable(error) && (
            <Action run={startAgain.start}>Delete this device's history and start again</Action>
          )}
        </div>
      )}
      {status === "offline" && error && <p role="alert">{errorMessage(error)}</p>}
      {status === "retired" && (
        <div role="alert" className="row">
          This device is retired, so it can no longer send or receive posts. You can still read and export its
          conversations. <Action run={startAgain.start}>Delete its history and start again</Action>
        </div>
      )}
      {startAgain.problem}
      {children}
    </div>
  );
}
