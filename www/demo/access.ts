/** Asks for the access key of a deployment that requires one, and remembers the key that worked. */
import { ConclaveError } from "@conclave/client";

const KEY = "conclave-access-key";

let credential: string | undefined;

/** The options that reach this page's deployment. */
export function deploymentOptions(): { url: string; credential?: string } {
  return { url: location.origin, ...(credential !== undefined && { credential }) };
}

/** Runs `open`. While the deployment refuses it, asks for a key and runs it again, until the user cancels. */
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
    // Expected: the browser blocks storage. Opening an agent reports that.
    return undefined;
  }
}
