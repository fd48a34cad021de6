// Publishes and reads envelopes within the deployment's limits. The SDKs cannot discover those limits, so each request
// is split to fit.
import { Code, MESSAGE_BYTES_MAX, Status } from "./grpc.ts";
import type { GrpcWebClient } from "./grpc_web_client.ts";
import { backendType, decode, encode, type Message } from "./schema.ts";

/** A kind byte and an identifier, in hexadecimal. */
export type Topic = string;

/** A topic, and the sequence id to read after. */
export type Position = readonly [Topic, bigint];

/** An envelope that the deployment has stored. */
export interface StoredEnvelope {
  readonly topic: Topic;
  readonly id: bigint;
  readonly createdNs: bigint;
  readonly isCommit: boolean;
  /** An `Envelope` of backend.proto. It is empty if only metadata was read. */
  readonly envelope: Message;
  /** An upper bound on the bytes that this envelope adds to a response. */
  readonly bytes: number;
}

/** The `Limits` of backend.proto. */
export interface Limits {
  readonly maxRequestBytes: number;
  readonly maxPublishTopics: number;
  readonly maxQueryTopics: number;
  readonly maxQueryLimit: number;
  readonly maxNewestMetadataTopics: number;
  readonly maxNewestFullTopics: number;
  readonly maxStaticTopics: number;
  readonly maxLookupIdentifiers: number;
  readonly maxScwSignatures: number;
}

/** An upper bound on the size of the ids, timestamps and field tags around one entry in a message. */
const OVERHEAD_BYTES = 128;

/** Status codes that are not retried, because a reopened stream would fail in the same way. */
const NON_RETRYABLE_CODES: readonly number[] = [
  Code.invalidArgument,
  Code.permissionDenied,
  Code.outOfRange,
  Code.unimplemented,
  Code.unauthenticated,
];

const topicBuilder = (kind: number, name: string, length: number) => (identifier: Uint8Array) => {
  if (identifier.length !== length) {
    throw new Status(Code.invalidArgument, `${name} must be ${length} bytes, not ${identifier.length}`);
  }
  return Buffer.from([kind, ...identifier]).toString("hex");
};

/** Each function throws INVALID_ARGUMENT if the identifier has the wrong length. */
export const topics = {
  groupMessages: topicBuilder(0, "a group id", 16),
  welcomes: topicBuilder(1, "an installation key", 32),
  identityUpdates: topicBuilder(2, "an inbox id", 32),
  keyPackages: topicBuilder(3, "an installation key", 32),
  commitLog: topicBuilder(4, "a group id", 16),
};

/** A client for the deployment, scoped to a single call from an SDK. */
export class Backend {
  readonly #client: GrpcWebClient;
  readonly #limits: Limits;

  constructor(client: GrpcWebClient, limits: Limits) {
    this.#client = client;
    this.#limits = limits;
  }

  /**
   * Publishes envelopes in order. If a batch fails, the earlier batches stay published. The SDK then resends
   * everything, and the duplicates are dropped.
   */
  async publish(envelopes: readonly Message[]): Promise<void> {
    for (const entries of this.#split(envelopes, "Envelope", "maxPublishTopics")) {
      await this.#client.call("PublishService/Publish", { entries });
    }
  }

  /** Yields up to `count` envelopes after the positions, in order within each topic. */
  async *read(positions: readonly Position[], count = Infinity): AsyncGenerator<StoredEnvelope> {
    let pageSize = this.#limits.maxQueryLimit;
    for (const cursors of this.#splitPositions(positions, "maxQueryTopics")) {
      for (let hasMore = true; hasMore && count > 0; ) {
        const limit = Math.min(pageSize, count);
        const request = { entries: [...cursors].map(toWire), limit };
        const page = await this.#client.call("QueryService/Query", request).catch(ignoreIfTooLarge(limit));
        if (page === undefined) {
          pageSize = Math.ceil(limit / 2);
          continue;
        }
        for (const stored of page.envelopes.map(fromWire)) {
          cursors.set(stored.topic, stored.id);
          count -= 1;
          yield stored;
        }
        hasMore = page.envelopes.length > 0 && page.continuation?.hasMore;
      }
    }
  }

  /** Returns the newest envelope of each topic, in the order of `asked`, or `undefined` for an empty topic. */
  async newest(asked: readonly Topic[], includeFullEnvelope: boolean): Promise<(StoredEnvelope | undefined)[]> {
    const found = new Map<Topic, StoredEnvelope>();
    const size = new ResponseSize();
    const ask = async (entries: Message[]): Promise<void> => {
      const request = { entries, includeFullEnvelope };
      const response = await this.#client
        .call("QueryService/QueryNewest", request)
        .catch(ignoreIfTooLarge(entries.length));
      if (response === undefined) {
        await ask(entries.slice(0, entries.length >> 1));
        await ask(entries.slice(entries.length >> 1));
      } else for (const stored of response.results.map(fromWire)) found.set(stored.topic, stored);
    };
    const distinct = Array.from(new Set(asked), (topic) => ({ topic: Buffer.from(topic, "hex") }));
    const limit = includeFullEnvelope ? "maxNewestFullTopics" : "maxNewestMetadataTopics";
    for (const entries of this.#split(distinct, "Topic", limit)) await ask(entries);
    return asked.map((topic) => found.get(topic)).map((stored) => stored && size.add(stored));
  }

  /**
   * Delivers every stored envelope after the positions, then live ones, until the caller disconnects or the deployment
   * rejects the stream. A dropped stream is reopened from the last delivery, because the SDK would wait a minute before
   * reconnecting.
   */
  follow(positions: readonly Position[], deliver: (stored: StoredEnvelope) => Promise<void>): Promise<never> {
    const followBatch = async (cursors: Map<Topic, bigint>): Promise<never> => {
      const open = this.#client.streamOpener("SubscriptionService/SubscribeStatic");
      for (let failures = 1; ; failures += 1) {
        try {
          for await (const { messages } of open({ entries: [...cursors].map(toWire) })) {
            for (const stored of messages?.envelopes.map(fromWire) ?? []) {
              await deliver(stored);
              cursors.set(stored.topic, stored.id);
              failures = 1;
            }
          }
          throw new Status(Code.unavailable, "the deployment ended the stream");
        } catch (error) {
          if (!(error instanceof Status) || NON_RETRYABLE_CODES.includes(error.code)) throw error;
          await this.#client.backOff(failures, error);
        }
      }
    };
    // A client without groups subscribes to no topics. An empty race never settles, which keeps its stream open.
    return Promise.race(this.#splitPositions(positions, "maxStaticTopics").map(followBatch));
  }

  /** Returns an `Inbox` for each `Lookup`. */
  lookUpInboxes(lookups: readonly Message[]): Promise<Message[]> {
    return this.#callInBatches("GetInboxIds", this.#split(lookups, "Lookups.Lookup", "maxLookupIdentifiers"));
  }

  /** Returns a verdict for each `Signature`. */
  verify(signatures: readonly Message[]): Promise<Message[]> {
    const parts = this.#split(signatures, "Signatures.Signature", "maxScwSignatures");
    return this.#callInBatches("VerifySmartContractWalletSignatures", parts);
  }

  async #callInBatches(method: string, parts: Message[][]): Promise<Message[]> {
    const results = [];
    for (const entries of parts)
      results.push((await this.#client.call(`IdentityService/${method}`, { entries })).results);
    return results.flat();
  }

  /** Merges duplicate topics, keeping the lowest cursor, and splits the result into batches. */
  #splitPositions(positions: readonly Position[], limit: keyof Limits): Map<Topic, bigint>[] {
    const lowest = new Map<Topic, bigint>();
    for (const [topic, id] of positions) if (id <= (lowest.get(topic) ?? id)) lowest.set(topic, id);
    return this.#splitBy([...lowest], () => 0, limit).map((part) => new Map(part));
  }

  #split(entries: readonly Message[], typeName: string, limit: keyof Limits): Message[][] {
    const type = backendType(typeName);
    return this.#splitBy(entries, (entry) => encode(type, entry).length, limit);
  }

  /** Splits entries into batches, in order, so that each stays within `limit` and the maximum request size. */
  #splitBy<T>(entries: readonly T[], bytesOf: (entry: T) => number, limit: keyof Limits): T[][] {
    const parts: T[][] = [];
    let room = 0;
    for (const entry of entries) {
      const bytes = bytesOf(entry) + OVERHEAD_BYTES;
      if (bytes > room || parts.at(-1)?.length === this.#limits[limit]) {
        parts.push([]);
        room = this.#limits.maxRequestBytes;
      }
      parts.at(-1)?.push(entry);
      room -= bytes;
    }
    return parts;
  }
}

/** Tracks the size of a response that cannot be truncated. A request can list the same topic many times. */
export class ResponseSize {
  #bytes = 0;

  /** Counts and returns `stored`. Throws OUT_OF_RANGE if the response is now too large. */
  add(stored: StoredEnvelope): StoredEnvelope {
    this.#bytes += stored.bytes;
    if (this.#bytes > MESSAGE_BYTES_MAX)
      throw new Status(Code.outOfRange, "the response is too large; request less data");
    return stored;
  }
}

/**
 * Creates a `catch` handler that returns `undefined` if the response was too large and requesting fewer than `count`
 * entries may help.
 */
const ignoreIfTooLarge = (count: number) => (error: unknown) => {
  if (error instanceof Status && error.code === Code.outOfRange && count > 1) return undefined;
  throw error;
};

const toWire = ([topic, id]: Position) => ({ topic: { topic: Buffer.from(topic, "hex") }, cursor: { id } });

const ENVELOPE = backendType("Envelope");

const fromWire = ({ meta, envelope }: Message): StoredEnvelope => ({
  topic: Buffer.from(meta.topic.topic).toString("hex"),
  id: meta.cursor.id,
  createdNs: meta.serverNs,
  isCommit: meta.isCommitOrProposal,
  envelope: decode(ENVELOPE, envelope),
  bytes: envelope.length + OVERHEAD_BYTES,
});
