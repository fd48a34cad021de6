/**
 * After the Registry is restored from a backup, it lacks every agent that has registered since. Such an agent still opens and posts, but a
 * new device cannot find it. This check makes the restore of its receipts fail, so that the operator learns of it.
 */
import { ConclaveError } from "@conclave/client";
import type { ExtendedEndpoint } from "@conclave/client/extension";

/** How long an answer holds. That spares most of a restore's calls the lookup. */
const FRESH_MS = 200;

const LOOKUP_LIMIT = { ms: 10_000, late: () => new Error("no answer in time") };

export class ListingCheck {
  readonly #endpoint: ExtendedEndpoint;
  #listedAt = -Infinity;

  constructor(endpoint: ExtendedEndpoint) {
    this.#endpoint = endpoint;
  }

  /** @throws `unknown-agent`, or the errors of a lookup. */
  async require(): Promise<void> {
    const { address, clock, userRegistry } = this.#endpoint;
    const now = clock.monotonic();
    if (now < this.#listedAt + FRESH_MS) return;
    if (!(await clock.withDeadline(LOOKUP_LIMIT, undefined, (signal) => userRegistry.hasOwnCard(signal))))
      throw new ConclaveError(
        "unknown-agent",
        `the Registry does not list the key of ${address}, so new devices cannot reach it. Its name is suspended, or it has ` +
          "registered after the backup was made. It needs a successor that has this name in `formerly` too",
      );
    this.#listedAt = now;
  }
}
