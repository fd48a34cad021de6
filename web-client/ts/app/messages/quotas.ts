/** Enforces each sender's quota in threads (`rules/messages/usage.ts`), and remembers who has used it up. */
import type { Endpoint } from "../../endpoint/index.js";
import type { Party } from "../../rules/content/statement.js";
import { ConclaveError, hasCode } from "../../rules/errors.js";
import { errorFields } from "../../rules/log/line.js";
import { FULL, fullKey, usageKey } from "../../rules/messages/keys.js";
import { QUOTAS, type Usage } from "../../rules/messages/usage.js";
import { isStranger, type Sender } from "./members.js";

/**
 * Returns the write that adds to a sender's usage.
 *
 * @throws `quota-exceeded`
 */
export async function charged(endpoint: Endpoint, { from, device }: Sender, more: Usage): Promise<[string, Usage]> {
  const { bytes = 0, threads = 0 } = (await endpoint.values.get<Usage>(usageKey(from))) ?? {};
  const usage = { bytes: bytes + more.bytes, threads: threads + more.threads };
  const isWithin = (quota: Usage): boolean => usage.bytes <= quota.bytes && usage.threads <= quota.threads;
  const fits = isWithin(QUOTAS.stranger) || (isWithin(QUOTAS.known) && !(await isStranger(endpoint, device)));
  if (!fits) throw new ConclaveError("quota-exceeded", "the sender's quota for threads is used up");
  return [usageKey(from), usage];
}

/** Charges an asker for an answer. Resolves with `full` if its quota has no room. */
export const chargeAnswer = (endpoint: Endpoint, asker: Sender, bytes: number): Promise<void | "full"> =>
  charged(endpoint, asker, { bytes, threads: 0 })
    .then((write) => endpoint.exemptValues.put(...write))
    .catch((thrown: unknown) => markFull(endpoint, asker.from, thrown));

/** Records that a sender's quota, or that of the values, is used up. Any other error is thrown again. */
export async function markFull({ exemptValues, log }: Endpoint, sender: Party, thrown: unknown): Promise<"full"> {
  if (!hasCode(thrown, "quota-exceeded")) throw thrown;
  await exemptValues.update(fullKey(sender), (marked) => {
    if (marked === undefined) log.warn("messages are not read", { from: sender, ...errorFields(thrown) });
    return sender;
  });
  return "full";
}

export const fullSenders = async ({ values }: Endpoint): Promise<Party[]> =>
  (await values.list<Party>(FULL)).map(([, sender]) => sender);

/** Grants another quota. */
export async function grantQuota(endpoint: Endpoint, sender: Party): Promise<void> {
  await endpoint.values.delete(usageKey(sender));
  await endpoint.values.delete(fullKey(sender));
}
