// Simulates a malicious member that lies to real endpoints about the posts that it announces. Start reading at
// `Liar.announce`.
//
// A single endpoint cannot be made to lie, so the liar uses two endpoints. The first runs on a copy of the liar's store
// and announces posts over a network that corrupts everything except their notices. The second runs on the original
// store, which has no record of those posts, so it can later get different posts certified, even under the same ids.

/** @import { TestContext } from "node:test" */
/** @import { Address, Content } from "@conclave/client" */
/** @import { GroupMessage } from "./messages.js" */
import { hash, randomUUID } from "node:crypto";
import { chmodSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { DEFAULT_DEADLINE_MS, until } from "./until.mjs";
import { decode, encode } from "./wire.mjs";

/**
 * @typedef {{ url: string, store: string, name?: string, credential?: string, headers?: Record<string, string> }}
 *   Options
 */
/** @typedef {(url: string, init: RequestInit) => Promise<Response>} Fetch */
/** @typedef {GroupMessage["payload"]["value"] & { senderHmac?: Uint8Array }} Message */
/** @typedef {(messages: Message[]) => Message[]} Choice */
/** @typedef {{ content: string | Content, postId?: string }} Post */

const PUBLISH_REQUEST = "xmtp.backend.v1.PublishRequest";
const FRAME_HEADER_BYTES = 5;

/**
 * Returns whether a message is a post's notice, the only kind of message that triggers a push notification (decision
 * 0060).
 * @param {Message} message
 */
const isNotice = ({ senderHmac }) => Boolean(senderHmac?.length);

/** @param {GroupMessage} envelope */
const hashOf = (envelope) => hash("sha256", encode("xmtp.backend.v1.ClientEnvelope", envelope), "buffer");

/** @param {Endpoint} endpoint */
const waitUntilSettled = (endpoint) =>
  endpoint.settled({ quietMs: 0, signal: AbortSignal.timeout(DEFAULT_DEADLINE_MS) });

/**
 * The network used by the endpoint that runs on the copied store. It flips one bit in selected published messages, so
 * the backend stores them but no member can decrypt them.
 */
class TamperingNetwork {
  #choose;
  #cut = new AbortController();
  /** @type {Set<string>} */
  #notices = new Set();

  /** @param {Choice} choose Selects which messages of a publish to corrupt. */
  constructor(choose) {
    this.#choose = choose;
  }

  /** The number of distinct notices that the backend has stored. */
  get notices() {
    return this.#notices.size;
  }

  cut() {
    this.#cut.abort(new TypeError("the network is cut"));
  }

  /** @type {Fetch} */
  fetch = (url, init) => {
    const signal = AbortSignal.any([this.#cut.signal, init.signal ?? this.#cut.signal]);
    return url.endsWith("/Publish") ? this.#publish(url, { ...init, signal }) : fetch(url, { ...init, signal });
  };

  /** @param {string} url @param {RequestInit} init */
  async #publish(url, init) {
    const body = new Uint8Array(await new Response(init.body).arrayBuffer());
    const request = decode(PUBLISH_REQUEST, body.subarray(FRAME_HEADER_BYTES));
    const envelopes = /** @type {GroupMessage[]} */ (request.envelopes);
    const hashes = envelopes.map(hashOf);
    const messages = envelopes.flatMap(({ payload }) => (payload.case === "groupMessage" ? payload.value : []));
    for (const { data } of this.#choose(messages)) data[data.length - 1] ^= 1;
    body.set(encode(PUBLISH_REQUEST, request), FRAME_HEADER_BYTES);
    const response = await fetch(url, { ...init, body });

    // Restore the original hashes, because an endpoint stops if a receipt does not match the bytes that it sent.
    const receipts = Buffer.from(await response.arrayBuffer());
    for (const [index, envelope] of envelopes.entries()) {
      const at = receipts.indexOf(hashOf(envelope));
      if (at === -1) continue;
      receipts.set(hashes[index], at);
      if (isNotice(envelope.payload.value)) this.#notices.add(hashes[index].toString("hex"));
    }
    return new Response(receipts, response);
  }
}

/**
 * A malicious member that announces posts and then withholds or replaces them. A conversation must already contain a
 * certified post before the liar can act in it.
 */
export class Liar {
  #t;
  #options;
  #endpoint;

  /**
   * Opens a liar for the duration of one test. `options` are passed to `Endpoint.open`.
   * @param {TestContext} t @param {Options} options
   */
  static async open(t, options) {
    return new Liar(t, options, await Endpoint.open(options));
  }

  /** @param {TestContext} t @param {Options} options @param {Endpoint} endpoint */
  constructor(t, options, endpoint) {
    this.#t = t;
    this.#options = options;
    this.#endpoint = endpoint;
    t.after(() => this.#endpoint.close());
  }

  /** The liar's honest endpoint. `announce` and `proposeUnsigned` close it, and `certify` opens a new one. */
  get endpoint() {
    return this.#endpoint;
  }

  /**
   * Creates a post without revealing it to any member, so that another liar can refer to its `hash`. Pass the result to
   * `announce` or `certify`.
   * @param {Address} address @param {Content} content
   */
  async prepare(address, content) {
    const [post] = await this.#sendFromCopy(address, [content], new TamperingNetwork((messages) => messages));
    return post;
  }

  /**
   * Announces posts without proposing them, and then goes offline. Returns each post's `content`, `postId` and `hash`.
   * @param {Address} address @param {(string | Content | Post)[]} contents
   */
  announce(address, contents) {
    const onlyNotices = new TamperingNetwork((messages) => messages.filter((message) => !isNotice(message)));
    return this.#sendFromCopy(address, contents, onlyNotices);
  }

  /**
   * Announces and proposes a post, and then goes offline permanently without signing it. The other members lock on the
   * proposal, so they cannot certify any further posts.
   * @param {Address} address @param {string | Content} content
   */
  async proposeUnsigned(address, content) {
    let hasProposed = false;
    const untilProposal = new TamperingNetwork((messages) => {
      if (hasProposed) return messages;
      // A proposal is sent in the same publish as its notice.
      hasProposed = messages.some(isNotice);
      return [];
    });
    const [post] = await this.#sendFromCopy(address, [content], untilProposal);
    return post;
  }

  /**
   * Brings the liar back online and proposes `posts` in order. Pass a result of `announce` to propose the post as
   * announced, `{ ...post, content }` to replace its content, or `{ content }` for a post that was not announced. This
   * does not wait for the other members, who must be online for the posts to be certified.
   * @param {Address} address @param {Post[]} posts
   */
  async certify(address, posts) {
    await this.#endpoint.close();
    // Block reads until the posts are stored. Otherwise, the endpoint would read the other members' replies first and
    // queue its own posts behind them.
    const online = Promise.withResolvers();
    /** @type {Fetch} */
    const held = async (url, init) => {
      if (/\.(Subscription|Query)Service\//.test(url)) await online.promise;
      return fetch(url, init);
    };
    this.#endpoint = await Endpoint.open({ ...this.#options, fetch: held });
    for (const post of posts) await this.#store(this.#endpoint, address, post);
    online.resolve(undefined);
  }

  /**
   * Stores a post for sending. To force a given `postId`, this briefly mocks `crypto.getRandomValues`, which works
   * because `send` generates the id before its first `await`.
   * @param {Endpoint} endpoint
   * @param {Address} address
   * @param {Post} post
   */
  async #store(endpoint, address, { content, postId }) {
    const id = postId && Buffer.from(postId.slice("pst_".length), "base64url");
    const random = id ? this.#t.mock.method(crypto, "getRandomValues", () => id, { times: 1 }) : undefined;
    const sending = endpoint.send(address, content, { until: "stored" });
    random?.mock.restore();
    const sent = await sending;
    if (postId !== undefined && sent.postId !== postId) throw new Error("the liar could not choose his post's id");
    return { ...sent, content };
  }

  /** @param {Address} address @param {(string | Content | Post)[]} contents @param {TamperingNetwork} network */
  async #sendFromCopy(address, contents, network) {
    await using copy = await Endpoint.open({ ...this.#options, store: await this.#copyStore(), fetch: network.fetch });
    await waitUntilSettled(copy);
    const posts = [];
    for (const content of contents) {
      const post = typeof content === "object" && "content" in content ? content : { content };
      posts.push(await this.#store(copy, address, post));
    }
    await until("the liar's notices to leave", () => network.notices >= posts.length);
    // Cut the network first, because an online endpoint would wait for its corrupted messages before closing.
    network.cut();
    return posts;
  }

  async #copyStore() {
    // Finish any pending posts first, because the copy cannot complete them. A `closed` error is expected here if the
    // liar is already offline.
    await waitUntilSettled(this.#endpoint).catch(() => undefined);
    await this.#endpoint.close();
    const path = `${this.#options.store}.${randomUUID().slice(0, 8)}`;
    const database = new DatabaseSync(this.#options.store);
    database.prepare("VACUUM INTO ?").run(path);
    database.close();
    chmodSync(path, 0o600);
    return path;
  }
}
