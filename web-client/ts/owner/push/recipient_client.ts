/**
 * A client for the three RPCs that modify a push recipient at the backend. It builds their requests and maps expected
 * error statuses to return values. Any other failure becomes a `ConclaveError`.
 */
import type { Rpc } from "../../backend/calls.js";
import { rateLimitDelayMs } from "../../backend/transport/status_details.js";
import { statusFromThrown } from "../../backend/transport/status.js";
import { fromBase64url } from "../../rules/util/base64url.js";
import { pushError, REGISTER_BROWSER, REGISTER_WEBHOOK, serverStatusCode, UNREGISTER, UPDATE } from "./rpc.js";
import type { RecipientKeys, PushTarget } from "./rules/recipient_state.js";
import type { SubscriptionBatch } from "./rules/subscription_diff.js";

/** A function that calls an RPC once, without retrying. */
export type RpcCaller = <Request, Response>(rpc: Rpc<Request, Response>, value: NoInfer<Request>) => Promise<Response>;

export class RecipientClient {
  readonly #keys: RecipientKeys;
  readonly #call: RpcCaller;

  constructor(keys: RecipientKeys, call: RpcCaller) {
    this.#keys = keys;
    this.#call = (rpc, value) =>
      call(rpc, { ...value, recipientId: fromBase64url(keys.id), recipientSecret: fromBase64url(keys.secret) });
  }

  async register(target: PushTarget): Promise<void> {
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
      // Treat `unimplemented` like `not-found`, because a deployment without push support has no recipient to remove.
      if (serverStatusCode(thrown) !== "not-found" && pushError(thrown).code !== "unimplemented")
        throw pushError(thrown);
    });
  }

  /**
   * Sends a batch of subscription changes. Returns the number of topics subscribed to afterwards, `full` if the batch
   * exceeds the backend's limit, or `dropped` if the backend does not know the recipient.
   */
  async update({ adds, removes }: SubscriptionBatch, epoch: number): Promise<number | "full" | "dropped"> {
    const subscriptions = adds.map(([topic, key]) => ({
      topic: fromBase64url(topic),
      // The same HMAC key is used for the previous, current and next epoch.
      ...(key !== undefined && {
        hmacEpochBase: BigInt(epoch - 1),
        hmacKeys: Array(3).fill(fromBase64url(key)),
      }),
    }));
    try {
      return await this.#call(UPDATE, { adds: subscriptions, removes: removes.map(fromBase64url) });
    } catch (thrown) {
      if (serverStatusCode(thrown) === "not-found") return "dropped";
      // A rate limit is temporary, so it must not count as `full` and cause subscriptions to be dropped.
      const isFull =
        serverStatusCode(thrown) === "resource-exhausted" && rateLimitDelayMs(statusFromThrown(thrown)) === undefined;
      if (!isFull || adds.length === 0) throw pushError(thrown);
      return "full";
    }
  }
}
