import { useEffect, useEffectEvent, useState } from "react";

/** Calls one of the Worker's routes and returns its JSON or file. Throws an error with a user-facing message. */
export async function api<T>(method: string, path: string, body?: FormData): Promise<T> {
  const response = await fetch(`/api/${path}`, { method, body });
  if (!response.ok) throw new Error(response.status < 500 ? await response.text() : "The server failed. Try again.");
  return response.headers.get("content-type") === "application/json" ? response.json() : (response.blob() as T);
}

/** Runs `load` whenever `key` changes. The previous value is kept while it runs, and if it fails. */
export function useLoaded<T>(key: string, load: () => Promise<T>) {
  const [state, setState] = useState<{ value?: T; error?: Error }>({});
  const run = useEffectEvent(load);
  useEffect(() => {
    let isLatest = true;
    run().then(
      (value) => isLatest && setState({ value }),
      (error) => isLatest && setState(({ value }) => ({ value, error })),
    );
    return () => void (isLatest = false);
  }, [key]);
  return state;
}
