/**
 * Tells a restore that the Registry no longer lists the agent. An agent that is younger than the backup still opens and posts, but a new
 * device cannot find it.
 */
import type { Endpoint } from "../../../endpoint/index.js";
import { ConclaveError } from "../../../rules/errors.js";

/** How long an answer holds. That spares most of a restore's calls the lookup. */
const FRESH_MS = 200;

const LOOKUP_LIMIT = { ms: 10_000, late: () => new Error("no answer in time") };

export class ListingCheck {
  #listedAt = -Infinity;

  /** @throws `unknown-agent`, or the errors of a lookup. */
  async require({ address, clock, userRegistry }: Endpoint): Promise<void> {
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
