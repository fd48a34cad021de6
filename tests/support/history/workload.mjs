// A concurrent workload that records its history. It publishes to a few hot topics across shards, including batches and
// duplicates, and reads pages, newest ids, boundaries and streams. Clients retry with the same bytes until they get a
// response (API-224, API-284).

/** @import { Envelope } from "../messages.js" */
/** @import { Attempt, History, Meta, Publish, Stream } from "./history.mjs" */
import { Code, ConnectError } from "@connectrpc/connect";
import { connect } from "../clients.mjs";
import * as envelopes from "../envelopes.mjs";
import { AS_OPERATOR } from "../operator.mjs";
import { seededRandom } from "../random.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../until.mjs";
import { envelopeKey, plainMeta } from "./history.mjs";

/** @typedef {{ topic: Uint8Array, envelope: Envelope }} Content */
/** @typedef {Publish & { request: { envelopes: Envelope[] } }} Sent */

/** The timeout for a single attempt. */
const ATTEMPT_MS = 10_000;

/** The status codes that indicate a permanent rejection, which this workload must never receive. */
const REJECTIONS = [Code.InvalidArgument, Code.Unimplemented, Code.FailedPrecondition, Code.OutOfRange, Code.DataLoss];

const MESSAGES_MAX = 6;
/** @param {Uint8Array} bytes */
const hex = (bytes) => Buffer.from(bytes).toString("hex");

/**
 * Throws if the error is a permanent rejection. Any other error is retried.
 * @param {unknown} error
 */
function throwIfRejected(error) {
  const failure = ConnectError.from(error);
  if (REJECTIONS.includes(failure.code)) throw failure;
}

export class Workload {
  #history;
  #draw;
  #clients;
  #number = 0;
  #isOver = false;
  /** @type {unknown} */
  #failure;
  #groups;
  #keys;
  #topics;
  /** @type {Content[][]} */
  #sent = [];

  /** @param {string} url @param {History} history @param {number} seed */
  constructor(url, history, seed) {
    this.#history = history;
    this.#draw = seededRandom(seed);
    this.#clients = [0, 1, 2].map(() => connect(url));
    this.#groups = Array.from({ length: 8 }, envelopes.groupId);
    this.#keys = Array.from({ length: 8 }, envelopes.installationKey);
    this.#topics = [
      ...this.#groups.map((group) => envelopes.groupTopic(group).topic),
      ...this.#keys.map((key) => envelopes.welcomeTopic(key).topic),
    ];
  }

  /** @template T @param {T[]} list */
  #pickOne(list) {
    return list[this.#draw(list.length)];
  }

  /** @template T @param {T[]} list @param {number} most */
  #pickSome(list, most) {
    return Array.from({ length: 1 + this.#draw(most) }, () => this.#pickOne(list));
  }

  #client() {
    return this.#pickOne(this.#clients);
  }

  #text() {
    this.#number += 1;
    return `${this.#number}`.padEnd(40);
  }

  #message() {
    // Taking the minimum of two random indexes sends most of the traffic to the first few groups.
    const group = this.#groups[Math.min(this.#draw(8), this.#draw(8))];
    return { topic: envelopes.groupTopic(group).topic, envelope: envelopes.groupMessage(group, this.#text()) };
  }

  #welcome() {
    const key = this.#pickOne(this.#keys);
    return { topic: envelopes.welcomeTopic(key).topic, envelope: envelopes.welcome(key, this.#text()) };
  }

  #commit() {
    const group = this.#pickOne(this.#groups);
    return { topic: envelopes.groupTopic(group).topic, envelope: envelopes.commit(group, this.#text()) };
  }

  /** @returns {Content[]} */
  #contents() {
    const percent = this.#draw(100);
    if (percent < 45) return [this.#message()];
    if (percent < 60) return Array.from({ length: 2 + this.#draw(MESSAGES_MAX) }, () => this.#message());
    if (percent < 75) return [this.#commit(), ...Array.from({ length: 1 + this.#draw(4) }, () => this.#welcome())];
    if (this.#sent.length === 0 || percent < 85) return [this.#welcome()];
    // Repeat a recent publish, which may still be in flight, together with a new envelope.
    return [...this.#pickOne(this.#sent.slice(-8)), this.#message()];
  }

  #publish() {
    const contents = this.#contents();
    this.#sent.push(contents);
    const keys = contents.map(({ topic, envelope }) =>
      envelopeKey({ topic: hex(topic), hash: hex(envelopes.hashOf(envelope)) }),
    );
    const publish = { keys, attempts: [], request: { envelopes: contents.map(({ envelope }) => envelope) } };
    this.#history.publishes.push(publish);
    return publish;
  }

  /**
   * Makes one attempt and returns whether it succeeded.
   * @param {Sent} publish
   */
  async #attempt(publish) {
    /** @type {Attempt} */
    const attempt = { invoked: this.#history.tick() };
    publish.attempts.push(attempt);
    try {
      const { envelopeMetas } = await this.#client().publish.publish(publish.request, { timeoutMs: ATTEMPT_MS });
      attempt.returned = this.#history.tick();
      attempt.metas = envelopeMetas.map(plainMeta);
      return true;
    } catch (error) {
      throwIfRejected(error);
      return false;
    }
  }

  /** @param {Sent} publish */
  #retryPublish(publish) {
    return this.#retry("a publish to be answered", () => this.#attempt(publish));
  }

  /**
   * Retries until the call succeeds or is permanently rejected.
   * @param {string} what @param {() => Promise<boolean>} probe
   */
  async #retry(what, probe) {
    let rejection;
    await until(
      what,
      async () => {
        try {
          return await probe();
        } catch (error) {
          rejection = error;
          return true;
        }
      },
      2 * DEFAULT_DEADLINE_MS,
    );
    if (rejection) throw rejection;
  }

  /** @param {[Uint8Array, bigint][]} positions @param {number} limit */
  #query(positions, limit) {
    const queries = positions.map(([topic, sequenceId]) => ({ topic: { topic }, cursor: { sequenceId } }));
    return this.#retry("a page", async () => {
      const invoked = this.#history.tick();
      try {
        const page = await this.#client().query.query({ queries, limit }, { timeoutMs: ATTEMPT_MS });
        this.#history.queries.push({
          invoked,
          returned: this.#history.tick(),
          positions: positions.map(([topic, after]) => [hex(topic), after]),
          limit,
          metas: page.envelopes.map(({ meta }) => plainMeta(meta)),
          hasMore: page.continuation?.hasMore ?? false,
        });
        return true;
      } catch (error) {
        throwIfRejected(error);
        return false;
      }
    });
  }

  #status() {
    return this.#retry("the boundary", async () => {
      const invoked = this.#history.tick();
      try {
        const status = await this.#client().operator.getStatus({}, { ...AS_OPERATOR, timeoutMs: ATTEMPT_MS });
        this.#history.statuses.push({
          invoked,
          returned: this.#history.tick(),
          boundary: status.closedAllocationBoundary,
          lastAllocated: status.lastAllocatedSequenceId,
        });
        return true;
      } catch (error) {
        throwIfRejected(error);
        return false;
      }
    });
  }

  #queryRandomPage() {
    const topics = [...new Set(this.#pickSome(this.#topics, 6))];
    const seen = this.#history.queries.at(-1)?.metas ?? [];
    const after = () => (seen.length > 0 && this.#draw(100) < 70 ? this.#pickOne(seen).id : 0n);
    return this.#query(
      topics.map((topic) => [topic, after()]),
      1 + this.#draw(60),
    );
  }

  async #runWriter() {
    while (!this.#isOver) {
      const percent = this.#draw(100);
      if (percent < 12) await this.#status();
      else if (percent < 40) await this.#queryRandomPage();
      else if (percent < 55) {
        // Publish the same bytes twice concurrently, through different connections.
        const publish = this.#publish();
        await Promise.all([this.#retryPublish(publish), this.#retryPublish(publish)]);
      } else await this.#retryPublish(this.#publish());
    }
  }

  /**
   * Streams topics, resuming after each failure, until every stored envelope has been delivered.
   * @param {Uint8Array[]} topics
   */
  async #runReader(topics) {
    const cursors = new Map(topics.map((topic) => [hex(topic), 0n]));
    const isDone = () => this.#isOver && [...cursors].every(([topic, cursor]) => cursor === this.#heads?.get(topic));
    while (!isDone() && !this.#failure) {
      /** @type {Stream} */
      const stream = { positions: [...cursors], targets: [], frames: [] };
      this.#history.streams.push(stream);
      const leaving = new AbortController();
      const stop = () => isDone() && leaving.abort();
      this.#endCallbacks.push(stop);
      const request = {
        topics: topics.map((topic) => ({ topic: { topic }, cursor: { sequenceId: cursors.get(hex(topic)) ?? 0n } })),
      };
      try {
        for await (const { response } of this.#client().subscription.subscribeStatic(request, {
          signal: leaving.signal,
        })) {
          if (response.case === "started")
            stream.targets = response.value.targets.map((target) => target.throughSequenceId);
          if (response.case !== "messages") continue;
          const metas = response.value.envelopes.map(({ meta }) => plainMeta(meta));
          stream.frames.push({ moment: this.#history.tick(), metas });
          for (const { topic, id } of metas) cursors.set(topic, id);
          stop();
        }
      } catch (error) {
        throwIfRejected(error);
      }
    }
  }

  /** @type {(() => void)[]} */
  #endCallbacks = [];
  /** @type {Map<string, bigint> | undefined} */
  #heads;

  /**
   * Runs the workload until `disturbances` resolves. Then waits for the pending calls to finish, reads each topic's
   * final log, and waits for the streams to deliver every envelope.
   * @param {Promise<void>} disturbances
   */
  async run(disturbances) {
    /** @param {Promise<void>} work */
    const guard = (work) =>
      work.catch((error) => {
        this.#failure ??= error;
        this.#isOver = true;
      });
    const writers = Array.from({ length: 8 }, () => guard(this.#runWriter()));
    const half = this.#topics.length / 2;
    const readers = [this.#topics, this.#topics.slice(0, half), this.#topics.slice(half), this.#topics.slice(0, 1)].map(
      (topics) => guard(this.#runReader(topics)),
    );
    await Promise.race([disturbances, Promise.all(writers)]);
    this.#isOver = true;
    await Promise.all(writers);
    if (!this.#failure) {
      await this.#readLogs();
      this.#heads = new Map(
        this.#topics.map((topic) => [hex(topic), this.#history.logs.get(hex(topic))?.at(-1)?.id ?? 0n]),
      );
      for (const stop of this.#endCallbacks) stop();
      let isDelivered = false;
      Promise.all(readers).then(() => {
        isDelivered = true;
      });
      await until("the streams to deliver everything", () => isDelivered || this.#failure, 2 * DEFAULT_DEADLINE_MS);
    }
    if (this.#failure) throw this.#failure;
  }

  /** Reads each topic in full and records it in `history.logs`. */
  async #readLogs() {
    for (const topic of this.#topics) {
      /** @type {Meta[]} */
      const log = [];
      for (let hasMore = true; hasMore; ) {
        await this.#query([[topic, log.at(-1)?.id ?? 0n]], 1000);
        const [page] = this.#history.queries.slice(-1);
        log.push(...page.metas);
        ({ hasMore } = page);
      }
      this.#history.logs.set(hex(topic), log);
    }
  }
}
