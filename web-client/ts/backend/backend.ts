/**
 * `Backend`, the client for programs that need only the Backend API and no agent. It works without the wasm module. It
 * publishes, queries and subscribes to *envelopes*: encrypted messages that the backend stores in ordered lists called
 * *topics*.
 */
import { ConclaveError, PublishError } from "../rules/errors.js";
import { normalizeBaseUrl } from "./transport/base_url.js";
import { Connection, CONNECTION } from "./transport/connection.js";
import {
  ClientEnvelopeSchema,
  type DescMessage,
  type MessageInitShape,
  GetInboxIdsRequest_RequestSchema as IdentifierSchema,
  IdentifierKind,
  VerifySmartContractWalletSignaturesRequest_SignatureSchema as WalletSignatureSchema,
} from "./transport/protobuf.js";
import { type Statistics, formatStatistics } from "./transport/statistics.js";
import { CallFailure } from "./transport/status.js";
import { describeError } from "../rules/util/foreign_error.js";
import { bindMembers } from "../rules/util/proxy.js";
import { call, splitIntoBatches, type Rpc, TOPIC_BYTES_MAX } from "./calls.js";
import { completeConfiguration } from "./configuration.js";
import { cursorToWire, envelopeToWire, topicToWire } from "./envelopes.js";
import { backendError, publishError } from "./failure.js";
import { type CallOptions, checkBackendOptions, type ConnectOptions } from "./options.js";
import { Query, type QueryOptions } from "./query.js";
import { GET_CONFIGURATION, GET_INBOX_IDS, PUBLISH, QUERY, QUERY_NEWEST, VERIFY } from "./rpcs.js";
import { settle } from "./settle_lost_publish.js";
import { type SubscribeOptions, Subscription } from "./subscription.js";
import { parseTopics, topics } from "./topics.js";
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
import { enumNumber, type SizedMessage, toSizedMessage } from "./transport/wire.js";

/** The default timeout for one attempt of a call. */
const TIMEOUT_MS = 30_000;
/** The longest timeout that the `grpc-timeout` header can express in milliseconds. */
const TIMEOUT_MS_MAX = 99_999_999;
/** The maximum size of the protobuf tag and length prefix that precede each entry in a request. */
const PREFIX_BYTES_MAX = 6;

/**
 * A client that publishes and reads a deployment's envelopes. It runs in windows, workers and Node.
 *
 * Temporary failures are retried with the same bytes, for up to five attempts in total. Rejected requests are not
 * retried. Calls throw {@link ConclaveError}; `publish` throws {@link PublishError}.
 *
 * @example
 * ```ts
 * const backend = await Backend.connect({ url: "https://conclave.example" });
 * const [meta] = await backend.publish([{ kind: "group-message", data }]);
 * for await (const { envelope } of backend.subscribe(topics.groupMessages(groupId))) console.log(envelope);
 * ```
 */
export class Backend {
  /** The deployment's base URL. */
  readonly url: string;
  /** The deployment's configuration, as read by `connect`. */
  readonly configuration: Configuration;
  /** @internal */
  readonly [CONNECTION]: Connection;

  readonly #timeoutMs: number;
  readonly #closed = new AbortController();

  private constructor(connection: Connection, configuration: Configuration, timeoutMs: number) {
    bindMembers(this);
    this.url = connection.url;
    this.configuration = configuration;
    this[CONNECTION] = connection;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Connects and reads the deployment's configuration. This call sends no credential.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  static async connect(options: ConnectOptions): Promise<Backend> {
    checkBackendOptions.connect(options);
    const { url, credential, timeoutMs = TIMEOUT_MS, signal } = (options as ConnectOptions | undefined) ?? { url: "" };
    if (!(Number.isSafeInteger(timeoutMs) && timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX)) {
      throw new ConclaveError("invalid-argument", `\`timeoutMs\` must be an integer from 1 to ${TIMEOUT_MS_MAX}.`);
    }
    let connection: Connection;
    try {
      connection = new Connection(normalizeBaseUrl(url), credential, options);
    } catch (cause) {
      throw new ConclaveError("invalid-argument", describeError(cause), { cause });
    }
    const published = await call(connection, GET_CONFIGURATION, {}, { isPublic: true, timeoutMs, signal }).catch(
      rethrowAsBackendError("GetConfiguration"),
    );
    return new Backend(connection, completeConfiguration(published), timeoutMs);
  }

  /**
   * Publishes envelopes atomically and returns their metadata in the same order. Publishing is idempotent (a duplicate
   * returns the original metadata), so the request is retried if its response is lost.
   *
   * The envelopes are always sent in a single request. If that request would exceed the deployment's limits, the call
   * fails without sending it.
   *
   * @throws {@link PublishError}, whose `isRejected` is true if nothing was stored, or the signal's reason.
   */
  async publish(envelopes: readonly Envelope[], options: CallOptions = {}): Promise<readonly EnvelopeMeta[]> {
    checkBackendOptions.publish(options);
    const request = buildPublishRequest(envelopes, this.configuration);
    try {
      const metas = await this.#call(PUBLISH, request, options);
      if (metas.length === envelopes.length) return metas;
    } catch (thrown) {
      throw thrown instanceof CallFailure ? publishError(thrown) : thrown;
    }
    throw new PublishError("internal", "Publish failed: expected one response entry per envelope.", {
      isRejected: false,
    });
  }

  /**
   * Finds out whether envelopes were stored after a publish with an unknown outcome, by reading their topics (API-290).
   * Use it after an `out-of-range` error, when the same publish must not be retried.
   *
   * To reduce the amount read, set `after` to a sequence id from before the publish.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  async settle(
    envelopes: readonly Envelope[],
    options: CallOptions & { readonly after?: bigint } = {},
  ): Promise<readonly Settlement[]> {
    checkBackendOptions.settle(options);
    const { after = 0n, ...calling } = options;
    return settle(requireArray("envelopes", envelopes, invalidArgumentError), {
      query: (topics) =>
        this.query(
          topics.map((topic) => ({ topic, after })),
          calling,
        ),
      newest: (topics) => this.newest(topics, calling),
    });
  }

  /**
   * Reads the envelopes stored on the given topics. Iterate over the returned {@link Query}, or over its `pages()`.
   *
   * @throws {@link ConclaveError} `invalid-argument`; iterating throws {@link ConclaveError} or the
   *   signal's reason.
   */
  query(topics: Topics, options: QueryOptions = {}): Query {
    checkBackendOptions.query(options);
    for (const [name, value] of Object.entries({ limit: options.limit, pageSize: options.pageSize })) {
      if (value !== undefined && !(Number.isSafeInteger(value) && value > 0)) {
        throw new ConclaveError("invalid-argument", `\`${name}\` must be a positive integer.`);
      }
    }
    return new Query(parseTopics(topics), this.configuration.limits, options, async (queries, limit) =>
      this.#call(QUERY, { queries: queries.map(cursorToWire), limit }, options).catch(rethrowAsBackendError("Query")),
    );
  }

  /**
   * Returns the newest envelope of each topic. Empty topics are not in the map.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  async newest(
    topics: Topics,
    options: CallOptions & {
      /** Whether to return only the metadata, without the envelopes. */
      readonly metadataOnly?: boolean;
    } = {},
  ): Promise<ReadonlyMap<Topic, StoredEnvelope>> {
    checkBackendOptions.newest(options);
    const { maxNewestFullTopics, maxNewestMetadataTopics, maxRequestBytes } = this.configuration.limits;
    const includeFullEnvelope = options.metadataOnly !== true;
    const count = includeFullEnvelope ? maxNewestFullTopics : maxNewestMetadataTopics;
    const asked = parseTopics(topics);
    const newest = new Map<Topic, StoredEnvelope>();
    const fetchGroup = async (group: readonly Topic[]): Promise<void> => {
      const request = { topics: group.map(topicToWire), includeFullEnvelope };
      try {
        const results = await this.#call(QUERY_NEWEST, request, options).catch(rethrowAsBackendError("QueryNewest"));
        // Match results by topic, not by index (API-245).
        for (const { topic, meta, envelope } of results) if (asked.has(topic)) newest.set(topic, { meta, envelope });
      } catch (thrown) {
        if (!(thrown instanceof ConclaveError) || thrown.code !== "out-of-range" || group.length === 1) throw thrown;
        const half = Math.ceil(group.length / 2);
        await fetchGroup(group.slice(0, half));
        await fetchGroup(group.slice(half));
      }
    };
    for (const group of splitIntoBatches(asked.keys(), count, maxRequestBytes, () => TOPIC_BYTES_MAX))
      await fetchGroup(group);
    return newest;
  }

  /**
   * Subscribes to topics, yielding their stored envelopes first and then new ones as they arrive. See
   * {@link Subscription}.
   *
   * @throws {@link ConclaveError} `invalid-argument`
   */
  subscribe(topics: Topics = [], options: SubscribeOptions = {}): Subscription {
    checkBackendOptions.subscribe(options);
    const { signal, onRetry } = options;
    return new Subscription(
      this[CONNECTION],
      this.configuration.limits,
      topics,
      [signal, this.#closed.signal],
      onRetry,
    );
  }

  /**
   * Returns the inbox id for each identifier, in order, with `undefined` for an identifier that has no inbox. The
   * client does not verify the response.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  async getInboxIds(
    identifiers: readonly Identifier[],
    options: CallOptions = {},
  ): Promise<readonly (string | undefined)[]> {
    checkBackendOptions.call(options);
    const { maxLookupIdentifiers } = this.configuration.limits;
    const toWire = ({ identifier, kind }: Identifier) =>
      toSizedMessage(IdentifierSchema, { identifier, identifierKind: enumNumber(IdentifierKind, kind) });
    const entries = encodeAll("identifiers", toWire, ["identifier", "kind"], identifiers, invalidArgumentError);
    return this.#callInBatches(GET_INBOX_IDS, entries, maxLookupIdentifiers, options, (requests) => ({ requests }));
  }

  /**
   * Checks smart contract wallet signatures and returns a verdict for each, in order. An invalid signature does not
   * throw.
   *
   * @throws {@link ConclaveError}, or the signal's reason.
   */
  async verifySmartContractWalletSignatures(
    signatures: readonly WalletSignature[],
    options: CallOptions = {},
  ): Promise<readonly WalletVerdict[]> {
    checkBackendOptions.call(options);
    const { maxScwSignatures } = this.configuration.limits;
    const toWire = (signature: WalletSignature) => toSizedMessage(WalletSignatureSchema, signature);
    const entries = encodeAll(
      "signatures",
      toWire,
      ["accountId", "hash", "signature"],
      signatures,
      invalidArgumentError,
    );
    return this.#callInBatches(VERIFY, entries, maxScwSignatures, options, (group) => ({ signatures: group }));
  }

  /** Returns the number of calls made to each RPC by all clients that share this connection. */
  statistics(): Statistics {
    return this[CONNECTION].counters.get();
  }

  /** Returns the {@link statistics} as human-readable text. The format may change. */
  statisticsSummary(): string {
    return formatStatistics(this.statistics());
  }

  /** Resets the {@link statistics} to zero for all clients that share this connection. */
  clearStatistics(): void {
    this[CONNECTION].counters.clear();
  }

  /** Runs all pending retries immediately, and checks that open streams are still alive. */
  reconnect(): void {
    this[CONNECTION].reconnectNow();
  }

  /** Ends every subscription. Endpoints that share the connection keep running. */
  close(): void {
    this.#closed.abort();
  }

  #call<Request, Response>(
    rpc: Rpc<Request, Response>,
    value: NoInfer<Request>,
    { signal }: CallOptions,
  ): Promise<Response> {
    return call(this[CONNECTION], rpc, value, { timeoutMs: this.#timeoutMs, signal });
  }

  /**
   * Calls an RPC in batches of at most `count` entries and concatenates the results. The RPC must return one result per
   * request entry, in the same order.
   */
  async #callInBatches<Schema extends DescMessage, Request, Result>(
    rpc: Rpc<Request, Result[]>,
    entries: readonly SizedMessage<Schema>[],
    count: number,
    options: CallOptions,
    requestOf: (group: MessageInitShape<Schema>[]) => NoInfer<Request>,
  ): Promise<Result[]> {
    const method = rpc.path.slice(rpc.path.lastIndexOf("/") + 1);
    const responses: Result[] = [];
    const encodedSize = ({ length }: SizedMessage<Schema>) => length + PREFIX_BYTES_MAX;
    for (const group of splitIntoBatches(entries, count, this.configuration.limits.maxRequestBytes, encodedSize)) {
      const request = requestOf(group.map(({ message }) => message));
      const batchResults = await this.#call(rpc, request, options).catch(rethrowAsBackendError(method));
      if (batchResults.length !== group.length) {
        throw new ConclaveError("internal", `${method} failed: expected one response entry per request entry.`);
      }
      responses.push(...batchResults);
    }
    return responses;
  }
}

/** Builds a publish request. Throws if an envelope is malformed or the request exceeds the deployment's limits. */
function buildPublishRequest(envelopes: readonly Envelope[], { limits }: Configuration) {
  const { maxEnvelopeBytes, maxRequestBytes, maxPublishTopics } = limits;
  const reject = (what: string, index?: number) => {
    const message = `Publish failed: ${what}. Nothing was sent. A publish is never split, so send fewer envelopes per call.`;
    throw new PublishError("invalid-argument", message, { isRejected: true, reason: "too-large", index });
  };
  const toWire = (envelope: Envelope) => toSizedMessage(ClientEnvelopeSchema, envelopeToWire(envelope));
  const encoded = encodeAll("envelopes", toWire, ["kind"], envelopes, (what, cause, index) => {
    const reason = "malformed-payload";
    return new PublishError("invalid-argument", `Publish failed: ${what}. Nothing was sent.`, {
      isRejected: true,
      reason,
      index,
      cause,
    });
  });
  let bytes = 0;
  for (const [index, { length }] of encoded.entries()) {
    if (length > maxEnvelopeBytes)
      reject(`envelope ${index} is ${length} bytes (the limit is ${maxEnvelopeBytes})`, index);
    bytes += length + fieldPrefixSize(length);
  }
  const named = new Set(envelopes.flatMap((envelope) => topics.of(envelope) ?? []));
  if (bytes > maxRequestBytes) reject(`the request is ${bytes} bytes (the limit is ${maxRequestBytes})`);
  if (named.size > maxPublishTopics) reject(`the request has ${named.size} topics (the limit is ${maxPublishTopics})`);
  return { envelopes: encoded.map(({ message }) => message) };
}

/** Creates the error for an invalid argument from a description, a cause and the entry's index. */
type ArgumentErrorFactory = (what: string, cause?: unknown, index?: number) => ConclaveError;

const invalidArgumentError: ArgumentErrorFactory = (what, cause) =>
  new ConclaveError("invalid-argument", `${what}. Nothing was sent.`, { cause });

/** Checks that an argument is an array, because untyped callers can pass anything. */
function requireArray<T>(name: string, entries: readonly T[], reject: ArgumentErrorFactory): readonly T[] {
  if (Array.isArray(entries)) return entries;
  throw reject(`\`${name}\` is not an array`);
}

/**
 * Converts each entry of the array argument `name` to a protobuf message with its encoded size, after checking that the
 * entry has the `needed` properties.
 */
function encodeAll<Entry, Schema extends DescMessage>(
  name: string,
  toWire: (entry: Entry) => SizedMessage<Schema>,
  needed: readonly string[],
  entries: readonly Entry[],
  reject: ArgumentErrorFactory,
): SizedMessage<Schema>[] {
  return requireArray(name, entries, reject).map((entry, index) => {
    try {
      const fields = entry as Record<string, unknown> | null | undefined;
      const missing = needed.find((property) => (fields?.[property] ?? undefined) === undefined);
      if (missing !== undefined) throw new TypeError(`\`${missing}\` is missing`);
      return toWire(entry);
    } catch (cause) {
      throw reject(`\`${name}[${index}]\` is invalid: ${describeError(cause)}`, cause, index);
    }
  });
}

/** Returns the size of the protobuf tag and length prefix for a field of `length` bytes. */
function fieldPrefixSize(length: number): number {
  let bytes = 2;
  for (let rest = length; rest >= 0x80 && bytes < PREFIX_BYTES_MAX; rest = Math.floor(rest / 0x80)) bytes += 1;
  return bytes;
}

/** Returns a `catch` handler that converts a failed call to a typed error. */
function rethrowAsBackendError(method: string): (thrown: unknown) => never {
  return (thrown) => {
    throw thrown instanceof CallFailure ? backendError(method, thrown) : thrown;
  };
}
