/**
 * The three calls that change a push recipient at the backend. This builds their requests, and turns the statuses that are expected into
 * results. Every other failure becomes a `ConclaveError`.
 */
import type { Rpc } from "../../backend/calls.js";
import { limitDelayOf } from "../../backend/transport/details.js";
import { unexpectedEnd } from "../../backend/transport/status.js";
import { fromBase64url } from "../../rules/util/base64url.js";
import { pushError, REGISTER_BROWSER, REGISTER_WEBHOOK, statusOf, UNREGISTER, UPDATE } from "./calls.js";
import type { RecipientKeys, Target } from "./rules/recipient_state.js";
import type { Batch } from "./rules/subscription_diff.js";

/** Calls an RPC once. */
export type CallRpc = <Request, Response>(rpc: Rpc<Request, Response>, value: NoInfer<Request>) => Promise<Response>;

export class RecipientClient {
  readonly #keys: RecipientKeys;
  readonly #call: CallRpc;

  constructor(keys: RecipientKeys, call: CallRpc) {
    this.#keys = keys;
    this.#call = (rpc, value) =>
      call(rpc, { ...value, recipientId: fromBase64url(keys.id), recipientSecret: fromBase64url(keys.secret) });
  }

  async register(target: Target): Promise<void> {
    const { url } = target;
    const call =
      target.kind === "webhook"
        ? this.#call(REGISTER_WEBHOOK, {
            delivery: {
              case: "http",
              value: { url, signingKey: fromBase64url(target.signingKey ?? this.#keys.signingKey) },
            },
          })
        : this.#call(REGISTER_BROWSER, {
            endpoint: url,
            p256dh: fromBase64url(target.p256dh),
            auth: fromBase64url(target.auth),
            title: target.title,
            navigate: target.navigate,
          });
    await call.catch((thrown: unknown) => Promise.reject(pushError(thrown)));
  }

  async unregister(): Promise<void> {
    await this.#call(UNREGISTER, {}).catch((thrown: unknown) => {
      // A deployment without push has no recipient either.
      if (statusOf(thrown) !== "not-found" && pushError(thrown).code !== "unimplemented") throw pushError(thrown);
    });
  }

  /**
   * Returns the number of topics that the backend has afterwards. Or `full` if it has no room for the batch, and `dropped` if it does not
   * know the recipient.
   */
  async update({ adds, removes }: Batch, epoch: number): Promise<number | "full" | "dropped"> {
    const subscriptions = adds.map(([topic, key]) => ({
      topic: fromBase64url(topic),
      // The key is the same in the previous, the current and the next epoch.
      ...(key !== undefined && {
        hmacEpochBase: BigInt(epoch - 1),
        hmacKeys: Array(3).fill(fromBase64url(key)),
      }),
    }));
    try {
      return await this.#call(UPDATE, { adds: subscriptions, removes: removes.map(fromBase64url) });
    } catch (thrown) {
      if (statusOf(thrown) === "not-found") return "dropped";
      // A rate limit passes, so no subscription must give way to it.
      const isFull = statusOf(thrown) === "resource-exhausted" && limitDelayOf(unexpectedEnd(thrown)) === undefined;
      if (!isFull || adds.length === 0) throw pushError(thrown);
      return "full";
    }
  }
}
