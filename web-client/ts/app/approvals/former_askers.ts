/**
 * Remembers which askers a page has named in `formerly`. A service worker does not know the page's options, and a former asker's key
 * may be stolen.
 */
import type { Endpoint } from "../../endpoint/index.js";
import type { AgentAddress } from "../../rules/types.js";

const KEY = "approvals/former";

export async function formerAskers({ values }: Endpoint): Promise<readonly AgentAddress[]> {
  return (await values.get<AgentAddress[]>(KEY)) ?? [];
}

/** An asker in `from` counts again, so a page can take back a mistake. */
export async function rememberAskers(
  { exemptValues }: Endpoint,
  from: readonly AgentAddress[],
  formerly: readonly AgentAddress[],
): Promise<void> {
  await exemptValues.update<AgentAddress[]>(KEY, (stored = []) => {
    const former = [...new Set([...stored, ...formerly])].filter((asker) => !from.includes(asker));
    return former.length > 0 ? former : undefined;
  });
}
