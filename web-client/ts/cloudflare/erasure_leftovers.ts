/**
 * Deletes what an erased conversation leaves outside the agent's store: its envelopes at the backend, its push
 * subscription and the stored copies of its files.
 *
 * Only the agent can name a conversation's topic, but only the operator can delete it, and the agent could publish to
 * it again until it has forgotten the conversation. The agent therefore first queues the topic in the object's storage.
 * The operator reads the queue afterwards, and acknowledges each topic once the backend has deleted it, so an
 * interruption at any point loses none. The queue does not say whose topics it holds.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { type EndpointInternals, internalsOf } from "../endpoint/internals.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { readFiles } from "../rules/content/read.js";
import { hasCode } from "../rules/errors.js";
import type { AgentAddress } from "../rules/types.js";
import { fromBase64url, toBase64url } from "../rules/util/base64url.js";
import { fromHex, toHex } from "../rules/util/hex.js";
import { PURGE_ITEMS_MAX, type PurgeRequest } from "./rules/erasure.js";

/** The key prefix of the queued topics. Each topic has one row, whose key ends with the topic in hex. */
const PREFIX = "conclave.erased-topic.";

/**
 * How many of a conversation's latest posts are searched for files. Reading a post verifies it, so an unbounded search
 * could exceed the CPU limit on every attempt. A file that only an older post cites loses its key with that post.
 */
const SEARCHED_POSTS_MAX = 1_000;

/** Returns the first page of the topics that the operator has yet to delete, in hex. */
export function queuedTopics({ kv }: ObjectStorage): string[] {
  return Array.from(kv.list({ prefix: PREFIX, limit: PURGE_ITEMS_MAX }), ([key]) => key.slice(PREFIX.length));
}

export class ErasureLeftovers {
  readonly #kv: ObjectStorage["kv"];
  readonly #endpoint: Endpoint;
  readonly #internals: EndpointInternals;

  constructor({ kv }: ObjectStorage, endpoint: Endpoint) {
    this.#kv = kv;
    this.#endpoint = endpoint;
    this.#internals = internalsOf(endpoint);
  }

  /**
   * Deletes the stored copies of the files that the conversation with `device` cites, and returns the number of posts
   * that it read. Call it before the conversation is forgotten.
   */
  async eraseCitedFiles(device: AgentAddress): Promise<number> {
    const digests = new Set<string>();
    let posts = 0;
    try {
      for await (const { content } of this.#endpoint.history(device, { last: SEARCHED_POSTS_MAX })) {
        for (const { digest } of readFiles(content)) digests.add(digest);
        posts += 1;
      }
    } catch (thrown) {
      // A damaged conversation must still be erased. That deletes the keys of any files that stay behind.
      if (!hasCode(thrown, "corrupt")) throw thrown;
    }
    await this.#internals.files.erase(digests);
    return posts;
  }

  /**
   * Queues `device`'s invitation topic and the topic of the conversation with it. Call it before the conversation is
   * forgotten, because the agent may hold the only copy of the device's agent card.
   */
  async queueTopics(device: AgentAddress): Promise<void> {
    const topics = await this.#internals.client.call("peerTopics", [device]).catch((thrown: unknown) => {
      // The agent has no readable copy of the card, and a restore or a suspension may have hidden the Registry's. If
      // the Registry lists the device, `erase-user` does not finish until it serves the card again.
      if (!hasCode(thrown, "unknown-agent", "corrupt")) throw thrown;
      this.#internals.log.warn("an erased device has no agent card, so its topics are unknown", { device });
      return [];
    });
    for (const topic of topics) this.#kv.put(PREFIX + toHex(fromBase64url(topic)), true);
  }

  /** Deletes the stored copies of `files`, and unsubscribes from and dequeues those `topics` that are queued. */
  async purge({ topics, files }: PurgeRequest): Promise<void> {
    await this.#internals.files.erase(new Set(files));
    const queued = topics.filter((topic) => this.#kv.get(PREFIX + topic) !== undefined);
    const encoded = queued.map((topic) => toBase64url(fromHex(topic)));
    if (queued.length > 0) await this.#internals.client.call("unsubscribePush", [encoded]);
    for (const topic of queued) this.#kv.delete(PREFIX + topic);
  }
}
