/** Prompts for an access key if the deployment requires one, and remembers a key that is accepted. */
import { ConclaveError } from "@conclave/client";

const KEY = "conclave-access-key";

let credential: string | undefined;

/** Returns the options for connecting to the deployment that serves this page. */
export function deploymentOptions(): { url: string; credential?: string } {
  return { url: location.origin, ...(credential !== undefined && { credential }) };
}

/**
 * Runs `open`. If it fails with `unauthenticated`, prompts for an access key and retries, until it succeeds or the user
 * cancels.
 */
export async function withAccessKey<T>(open: () => Promise<T>): Promise<T> {
  credential = tryStorage(() => localStorage.getItem(KEY)) ?? undefined;
  for (;;) {
    try {
      const opened = await open();
      tryStorage(() => credential !== undefined && localStorage.setItem(KEY, credential));
      return opened;
    } catch (failure) {
      if (!(failure instanceof ConclaveError && failure.code === "unauthenticated")) throw failure;
      const problem = credential === undefined ? "This server is private." : "The server rejected that key.";
      credential = prompt(`${problem} Enter the access key from its operator:`)?.trim() || undefined;
      if (credential === undefined) throw failure;
    }
  }
}

function tryStorage<T>(use: () => T): T | undefined {
  try {
    return use();
  } catch {
    // Expected: the browser blocks storage. The user sees an error about this when opening an agent.
    return undefined;
  }
}
