/**
 * After the Registry is restored from a backup, it lacks every agent that has registered since. Such an agent still opens and posts, but a
 * new device cannot find it. This check makes the restore of its receipts fail, so that the operator learns of it.
 */
import { type ExtendedEndpoint, requireListed } from "@conclave/client/extension";

/** How long an answer holds. That spares most of a restore's calls the lookup. */
const FRESH_MS = 200;

export class ListingCheck {
  readonly #endpoint: ExtendedEndpoint;
  #listedAt = -Infinity;

  constructor(endpoint: ExtendedEndpoint) {
    this.#endpoint = endpoint;
  }

  /** @throws `unknown-agent`, or the errors of a lookup. */
  async require(): Promise<void> {
    const now = this.#endpoint.clock.monotonic();
    if (now < this.#listedAt + FRESH_MS) return;
    await requireListed(this.#endpoint);
    this.#listedAt = now;
  }
}
