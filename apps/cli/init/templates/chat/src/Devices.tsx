import { useConnection, useDevices } from "@conclave/client/react";
import { Notifications } from "./Notifications.tsx";
import { Action, errorMessage, SafetyNumber, Time } from "./parts.tsx";

/** Lists the user's devices. Each browser in which the user has signed in is a separate device with its own key. */
export function Devices() {
  const { devices = [], error, retire } = useDevices();
  // A retired or failed device has nothing to offer here, and `Page` already explains why.
  const canAsk = !["retired", "failed"].includes(useConnection().status);

  return (
    <section className="card" aria-labelledby="devices">
      <h2 id="devices">Your devices</h2>
      <ul className="devices">
        {devices.map(({ agent, state, isCurrent, registeredAt }) => (
          <li key={agent} className="row">
            <span>
              {isCurrent ? "This device" : "Another device"}
              <small>
                Added <Time at={registeredAt} />
              </small>
            </span>
            {state === "retired" && <span className="badge">Retired</span>}
            {state !== "retired" && !isCurrent && canAsk && (
              <Action
                run={() =>
                  confirm(
                    "Retire that device? It will never be able to sign again, so its conversations will end. It may still read new posts while it stays open. If it is lost, revoke its login as well.",
                  ) && retire(agent)
                }
              >
                Retire
              </Action>
            )}
            {state === "active" && !isCurrent && canAsk && <SafetyNumber device={agent} />}
          </li>
        ))}
      </ul>
      {canAsk && <Notifications />}
      {error && canAsk && <p role="alert">{errorMessage(error)}</p>}
    </section>
  );
}
