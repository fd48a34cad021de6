// Helpers for tests in which strangers write to the agents of an `EndpointPage`.

/** @import { Address } from "/client/index.js" */
/** @import { Agent } from "./agents.mjs" */
/** @import { EndpointPage } from "./endpoints.mjs" */
/** @import { Member } from "./private_topics.mjs" */
import { makeInvitationSealer, publishAs } from "./private_topics.mjs";
import { until } from "./until.mjs";

/**
 * Waits until an agent reports a pending invitation at `address`, and returns the event.
 * @param {EndpointPage} page @param {string} name @param {Address} address
 */
export const waitForInvitation = (page, name, address) =>
  page.event(
    name,
    "an invitation",
    (event, at) => event.kind === "invitation" && event.address === at && event.isWaiting,
    address,
  );

/**
 * Sends `victim` a valid invitation and waits for its event, which shows that the victim has processed all earlier
 * invitations. The victim must not be set to accept invitations automatically.
 * @param {EndpointPage} page @param {Agent} signer @param {Member} victim @param {(Agent | Member)[]} [members]
 */
export async function inviteAndWait(page, signer, victim, members = [signer, victim]) {
  await publishAs(page.url, signer, [makeInvitationSealer(victim)({ signer, members })]);
  const names = members.map(({ name }) => name).sort();
  await page.evaluate(
    async ([name, address]) => {
      for await (const event of window.agents[name].endpoint.events({ signal: AbortSignal.timeout(120_000) })) {
        if (event.kind === "invitation" && event.address === address) return;
      }
      throw new Error(`${name} has no invitation at ${address}`);
    },
    [victim.name, names.length === 2 ? `agent:${signer.name}` : `group:${names}`],
  );
}

/**
 * Waits until an agent has at least `count` deliveries, and returns the contact status of each delivery's sender.
 * @param {EndpointPage} page @param {string} name @param {number} count
 */
export const waitForContactStatuses = (page, name, count) =>
  until(`${name} to receive ${count} posts`, () =>
    page.evaluate(
      ([of, least]) => window.agents[of].contactStatuses.length >= least && window.agents[of].contactStatuses,
      /** @type {const} */ ([name, count]),
    ),
  );

/**
 * Counts the Registry lookups that a page makes from now on. The deployment needs `CALLS_OVER_HTTP`.
 * @param {EndpointPage} opened
 */
export function countLookups({ page }) {
  const lookups = { count: 0 };
  page.on("request", (request) => (lookups.count += Number(request.url().endsWith("/Lookup"))));
  return lookups;
}

/**
 * Returns the number of durable commits that an agent's store has made.
 * @param {EndpointPage} page @param {string} name
 */
export const commitCount = (page, name) => page.evaluate((of) => window.commits[of], name);
