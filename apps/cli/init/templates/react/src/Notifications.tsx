import type { Endpoint } from "@conclave/client";
import { useEndpoint } from "@conclave/client/react";
import { useEffect, useState } from "react";
import { Action } from "./parts.tsx";
import serviceWorkerUrl from "./service_worker.ts?worker&url";

async function subscribe(endpoint: Endpoint) {
  await navigator.serviceWorker.register(serviceWorkerUrl, { type: "module", scope: "/" });
  const registration = await navigator.serviceWorker.ready;
  await endpoint.enablePush({ registration, title: "News from the shop", navigate: "/" });
}

/** Lets this device show a request while no tab is open. On iOS, only an app on the Home Screen can. */
export function Notifications() {
  const endpoint = useEndpoint();
  const [isOn, setIsOn] = useState(false);

  // The person may have withdrawn the permission since the last visit. Subscribing again shows that.
  useEffect(() => {
    setIsOn(false);
    if (endpoint?.state.push) subscribe(endpoint).then(() => setIsOn(true), console.warn);
  }, [endpoint]);

  if (endpoint === undefined || !("PushManager" in window)) return null;

  const toggle = async () => {
    if (isOn) await endpoint.disablePush();
    else if ((await Notification.requestPermission()) === "granted") await subscribe(endpoint);
    else throw new Error("Allow notifications for this site in your browser's settings.");
    setIsOn(!isOn);
  };
  return <Action run={toggle}>{isOn ? "Stop notifying me" : "Notify me on this device"}</Action>;
}
