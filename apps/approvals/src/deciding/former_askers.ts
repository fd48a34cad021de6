/**
 * An agent that asks for approvals can be replaced by a *successor* with a new name and key. The old key may be stolen, so its posts must
 * no longer count. A page names such *former askers* in the option `formerly`. A service worker does not know the page's options, so this
 * file stores the names.
 */
import type { AgentAddress } from "@conclave/client";
import type { ExtendedEndpoint } from "@conclave/client/extension";

const KEY = "approvals/former";

/** A cache of the stored list, because every request and outcome is checked against it. */
export class FormerAskers {
  readonly #endpoint: ExtendedEndpoint;
  #cached: Promise<AgentAddress[] | undefined> | undefined;

  constructor(endpoint: ExtendedEndpoint) {
    this.#endpoint = endpoint;
  }

  /** Keeps the cache current until the endpoint ends. */
  start(): void {
    void this.#follow();
  }

  async get(): Promise<readonly AgentAddress[]> {
    this.#cached ??= this.#endpoint.values.get<AgentAddress[]>(KEY).catch((thrown: unknown) => {
      this.#cached = undefined;
      throw thrown;
    });
    return (await this.#cached) ?? [];
  }

  async #follow(): Promise<void> {
    for await (const event of this.#endpoint.events())
      if (event.kind === "missed" || (event.kind === "value" && event.key === KEY)) this.#cached = undefined;
  }
}

/** An asker in `from` counts again, so a page can take back a mistake. */
export async function rememberAskers(
  endpoint: ExtendedEndpoint,
  from: readonly AgentAddress[],
  formerly: readonly AgentAddress[],
): Promise<void> {
  await endpoint.exemptValues.update<AgentAddress[]>(KEY, (stored = []) => {
    const former = [...new Set([...stored, ...formerly])].filter((asker) => !from.includes(asker));
    return former.length > 0 ? former : undefined;
  });
}
