import { ConclaveError } from "@conclave/client";
import { useConnection } from "@conclave/client/react";
import type { ReactNode } from "react";
import { Action, errorMessage, useAction } from "./parts.tsx";

/**
 * Returns whether the error means that this browser's device cannot be opened and retrying will not help. Only the user
 * may decide to delete the device, because it may hold the only copy of a message.
 */
const isUnrecoverable = (error: unknown) =>
  error instanceof ConclaveError &&
  ["key-used-elsewhere", "agent-lost", "corrupt", "registry-untrusted"].includes(error.code);

/** The frame around the app, which shows the signed-in user and any connection problem. */
export function Page({ name, children }: { name: string; children: ReactNode }) {
  const { status, error, retry, deleteStoreAndReopen, signOut } = useConnection();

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
          <Action run={signOut}>Sign out</Action>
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
