import { Connection, CONNECTION } from "../transport/connection.js";
import type { Credential } from "../transport/credential.js";
import type { HttpOptions } from "../transport/http_options.js";
import { type Statistics } from "../transport/statistics.js";
import { Query, type QueryOptions } from "./query.js";
import { type SubscribeOptions, Subscription } from "./subscription.js";
import type {
  Configuration,
  Envelope,
  EnvelopeMeta,
  Identifier,
  Settlement,
  StoredEnvelope,
  Topic,
  Topics,
  WalletSignature,
  WalletVerdict,
} from "./types.js";
/** How to connect. */
export interface ConnectOptions extends HttpOptions {
  /** The deployment's address, such as `https://conclave.example`. In a page it may be relative, such as `/conclave`. */
  readonly url: string | URL;
  /**
   * A bearer token, or a function that returns one, if the deployment requires authentication. The function is called
   * before the first call, and again when the token is rejected.
   */
  readonly credential?: Credential;
  /** How long one attempt of a call may take, in milliseconds: from 1 to 99,999,999, and 30,000 by default. */
  readonly timeoutMs?: number;
  /** Cancels connecting. Has no effect once the backend is connected. */
  readonly signal?: AbortSignal;
}
/** How to make a call. */
export interface CallOptions {
  /** Stops waiting for the result. The call may still take effect. */
  readonly signal?: AbortSignal;
}
/**
 * A client that publishes and reads a deployment's envelopes. It runs in windows, workers and Node.
 *
 * Temporary failures are retried with the same bytes, for up to five attempts in total. Rejected requests are not
 * retried. Calls throw {@link BackendError}; `publish` throws {@link PublishError}.
 *
 * @example
 * ```ts
 * const backend = await Backend.connect({ url: "https://conclave.example" });
 * const [meta] = await backend.publish([{ kind: "group-message", data }]);
 * for await (const { envelope } of backend.subscribe(topics.groupMessages(groupId))) console.log(envelope);
 * ```
 */
export declare class Backend {
  #private;
  /** The deployment's base address. */
  readonly url: string;
  /** The deployment's configuration, as read by `connect`. */
  readonly configuration: Configuration;
  /** @hidden */
  readonly [CONNECTION]: Connection;
  private constructor();
  /**
   * Connects and reads the deployment's configuration. This call sends no credential.
   *
   * @throws {@link BackendError}, or the signal's reason.
   */
  static connect(options: ConnectOptions): Promise<Backend>;
  /**
   * Publishes envelopes atomically and returns their metadata, in the same order. Publishing an envelope again changes
   * nothing and returns the same metadata, so the request is retried if its response is lost.
   *
   * A publish is one request and is never split. If it exceeds the deployment's limits, it fails before it is sent.
   *
   * @throws {@link PublishError}, whose `isRefused` is true if nothing was stored, or the signal's reason.
   */
  publish(envelopes: readonly Envelope[], options?: CallOptions): Promise<readonly EnvelopeMeta[]>;
  /**
   * Finds out whether envelopes were stored after a publish with an unknown outcome, by reading their topics (API-290).
   * Use it after `out-of-range`, when the same publish must not be repeated.
   *
   * To read less, pass a sequence id from before the publish as `after`.
   *
   * @throws {@link BackendError}, or the signal's reason.
   */
  settle(
    envelopes: readonly Envelope[],
    options?: CallOptions & {
      readonly after?: bigint;
    },
  ): Promise<readonly Settlement[]>;
  /**
   * Reads the stored envelopes of topics. Iterate the returned {@link Query}, or its `pages()`.
   *
   * @throws {@link BackendError} `invalid-argument`; iterating throws {@link BackendError} or the signal's reason.
   */
  query(topics: Topics, options?: QueryOptions): Query;
  /**
   * Returns the newest envelope of each topic. Empty topics are not in the map.
   *
   * @throws {@link BackendError}, or the signal's reason.
   */
  newest(
    topics: Topics,
    options?: CallOptions & {
      /** Returns only the metadata, without the envelopes. */
      readonly metadataOnly?: boolean;
    },
  ): Promise<ReadonlyMap<Topic, StoredEnvelope>>;
  /**
   * Subscribes to topics: first their stored envelopes, then new ones. See {@link Subscription}.
   *
   * @throws {@link BackendError} `invalid-argument`
   */
  subscribe(topics?: Topics, options?: SubscribeOptions): Subscription;
  /**
   * Returns each identifier's inbox id, in order, or `undefined` if it has none. The client does not verify the answer.
   *
   * @throws {@link BackendError}, or the signal's reason.
   */
  getInboxIds(identifiers: readonly Identifier[], options?: CallOptions): Promise<readonly (string | undefined)[]>;
  /**
   * Checks smart contract wallet signatures and returns a verdict for each, in order. An invalid signature does not
   * throw.
   *
   * @throws {@link BackendError}, or the signal's reason.
   */
  verifySmartContractWalletSignatures(
    signatures: readonly WalletSignature[],
    options?: CallOptions,
  ): Promise<readonly WalletVerdict[]>;
  /** Returns the number of calls of each RPC, counted over all users of this connection. */
  statistics(): Statistics;
  /** Returns the {@link statistics} as human-readable text. The format may change. */
  statisticsSummary(): string;
  /** Sets every count of the {@link statistics} to 0, for everyone who shares the connection. */
  clearStatistics(): void;
  /** Runs all waiting retries now, and checks that open streams are still alive. */
  reconnect(): void;
  /** Ends every subscription. Endpoints that share the connection keep running. */
  close(): void;
}
