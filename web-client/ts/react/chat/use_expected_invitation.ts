/** Accepts the invitation to a conversation that the app expects, on the user's behalf. */
import { useEffect, useState } from "react";
import { agentsInAddress } from "../../conversations/rules/address.js";
import type { Endpoint } from "../../endpoint/endpoint.js";
import { internalsOf } from "../../endpoint/internals.js";
import { canonicalAddress } from "../../rules/addresses.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Address } from "../../rules/types.js";
import { useConnection, useEndpoint } from "../provider.js";
import { canAcceptUnasked } from "./rules/expected_invitation.js";
import { type Acceptance, conversationWarnings } from "./rules/notice_banners.js";

/**
 * Accepts the invitation if the latest facts still allow it. The rendered snapshot may predate a block in another tab,
 * and relies on stored device lists, which may predate a retirement.
 */
async function checkAndAccept(endpoint: Endpoint, rawAddress: Address, signal: AbortSignal): Promise<void> {
  const { client } = internalsOf(endpoint);
  const address = canonicalAddress(rawAddress, endpoint.address);
  if (!(await client.call("lookUpMembers", [agentsInAddress(address), 0, undefined])))
    throw new ConclaveError("network-unavailable", "the members' devices could not be checked");
  const status = await client.call("checkMembership", [rawAddress]);
  const warnings = conversationWarnings(endpoint.state, address, endpoint.address);
  // `Endpoint.accept` would make the members known, which also accepts their other conversations.
  if (!signal.aborted && canAcceptUnasked(status, warnings)) await client.call("choose", ["admit", address]);
}

/** While `isDue`, tries to accept the invitation each time the endpoint comes online, and returns the progress. */
export function useExpectedInvitation(address: Address, isDue: boolean): Acceptance | undefined {
  const endpoint = useEndpoint();
  const isOnline = useConnection().status === "online";
  const [acceptance, setAcceptance] = useState<Acceptance>("pending");
  useEffect(() => {
    if (endpoint === undefined || !isDue || !isOnline) return undefined;
    const attempt = new AbortController();
    checkAndAccept(endpoint, address, attempt.signal).catch((error: Error) => {
      internalsOf(endpoint).log.logFailure("accepting an expected invitation", error, { conversation: address });
      if (!attempt.signal.aborted) setAcceptance(error);
    });
    return () => {
      attempt.abort();
      setAcceptance("pending");
    };
  }, [endpoint, address, isDue, isOnline]);
  return isDue ? acceptance : undefined;
}
