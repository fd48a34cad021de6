import { useNotifications } from "@conclave/client/react";
import { Action, errorMessage } from "./parts.tsx";
import serviceWorker from "./service_worker.ts?worker&url";

/**
 * A button that toggles push notifications, which arrive even when no tab is open. On iOS, they require the app to be
 * on the Home Screen.
 */
export function Notifications() {
  // Without `invitations`, a stranger's first post would not trigger a notification.
  const { status, error, enable, disable } = useNotifications(serviceWorker, { invitations: true });

  if (status === "unavailable") return null;
  if (status === "on") return <Action run={disable}>Stop notifying me</Action>;
  return (
    <>
      {error && <p role="alert">Notifications have stopped. {errorMessage(error)}</p>}
      {error && <Action run={disable}>Leave them off</Action>}
      <Action run={enable}>Notify me on this device</Action>
    </>
  );
}
