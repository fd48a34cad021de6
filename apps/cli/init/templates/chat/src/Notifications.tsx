import { useNotifications } from "@conclave/client/react";
import { Action, messageOf } from "./parts.tsx";
import serviceWorker from "./service_worker.ts?worker&url";

/** Lets this device notify while no tab is open. On iOS, only an app on the Home Screen can. */
export function Notifications() {
  // Without `invitations`, the first post of a stranger would cause no notification.
  const { status, error, enable, disable } = useNotifications(serviceWorker, { invitations: true });

  if (status === "unavailable") return null;
  if (status === "on") return <Action run={disable}>Stop notifying me</Action>;
  return (
    <>
      {error && <p role="alert">The notifications have stopped. {messageOf(error)}</p>}
      {error && <Action run={disable}>Leave them off</Action>}
      <Action run={enable}>Notify me on this device</Action>
    </>
  );
}
