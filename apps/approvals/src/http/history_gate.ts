/**
 * The history route gives a logged-in user her ended approvals. It needs a rate limit, and must refuse everybody if the agent accepts new
 * devices by hand. Both checks are here, in the agent's Durable Object: the Worker neither sees all calls of a user, nor knows the agent's
 * options.
 */
import { ConclaveError, type UserAddress } from "@conclave/client";
import { type Answer, failure } from "@conclave/client/extension";
import { UserRateLimit } from "./rules/user_rate_limit.js";

const PAGES_PER_MINUTE = 60;

type Options = { readonly newDevices?: string };

export class HistoryGate {
  readonly #limit = new UserRateLimit(PAGES_PER_MINUTE);
  readonly #options: () => Options | Promise<Options>;

  /** `options` returns those of the agent. */
  constructor(options: () => Options | Promise<Options>) {
    this.#options = options;
  }

  /** Counts a call. Returns its answer if it is refused. */
  async refusal(user: UserAddress): Promise<Answer | undefined> {
    const limited = this.#limit.take(user, Date.now());
    if (limited !== undefined) return failure(limited);
    if ((await this.#options()).newDevices !== "ask") return undefined;
    const message =
      'with `newDevices: "ask"`, a login alone must read nothing: remove `users` from the option `receipts`';
    return failure(new ConclaveError("permission-denied", message), 403);
  }
}
