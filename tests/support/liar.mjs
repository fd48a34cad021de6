// A member who lies about what he announces, against real endpoints. Start at `Liar.announce`.
//
// No endpoint lies, so he uses two. A copy of his store announces posts, over a network that spoils everything but
// their notices. His real store knows nothing of these posts, and can later have any others certified, also under their
// ids.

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

/** Only a notice wakes people (decision 0060). @param {Message} message */
const isNotice = ({ senderHmac }) => Boolean(senderHmac?.length);

/** @param {GroupMessage} envelope */
const hashOf = (envelope) => hash("sha256", encode("xmtp.backend.v1.ClientEnvelope", envelope), "buffer");

/** @param {Endpoint} endpoint */
const waitUntilSettled = (endpoint) =>
  endpoint.settled({ quietMs: 0, signal: AbortSignal.timeout(DEFAULT_DEADLINE_MS) });

/**
 * The network of a copy. It changes one bit of some published messages: the backend stores them, and no member can open
 * them.
 */
class TamperingNetwork {
  #choose;
  #cut = new AbortController();
  /** @type {Set<string>} */
  #notices = new Set();

  /** @param {Choice} choose Returns the messages of a publish that are to be spoiled. */
  constructor(choose) {
    this.#choose = choose;
  }

  /** How many different notices the backend has stored. */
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

    // An endpoint stops if a receipt has the hash of other bytes than it sent.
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

/** The conversation must have a certified post before he lies in it. */
export class Liar {
  #t;
  #options;
  #endpoint;

  /** Opens him for one test, with the options of `Endpoint.open`. @param {TestContext} t @param {Options} options */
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

  /** His honest endpoint. `announce` and `proposeUnsigned` close it, and `certify` opens a new one. */
  get endpoint() {
    return this.#endpoint;
  }

  /**
   * Makes a post that nobody learns of, so that another liar can name its `hash`. Pass the result to `announce` or
   * `certify`.
   * @param {Address} address @param {Content} content
   */
  async prepare(address, content) {
    const [post] = await this.#sendFromCopy(address, [content], new TamperingNetwork((messages) => messages));
    return post;
  }

  /**
   * Announces posts, proposes none, and goes away. Returns each post's `content`, `postId` and `hash`.
   * @param {Address} address @param {(string | Content | Post)[]} contents
   */
  announce(address, contents) {
    const onlyNotices = new TamperingNetwork((messages) => messages.filter((message) => !isNotice(message)));
    return this.#sendFromCopy(address, contents, onlyNotices);
  }

  /**
   * Announces and proposes a post, never signs it, and goes away for good. The others lock it, so they can certify
   * nothing more.
   * @param {Address} address @param {string | Content} content
   */
  async proposeUnsigned(address, content) {
    let hasProposed = false;
    const untilProposal = new TamperingNetwork((messages) => {
      if (hasProposed) return messages;
      // A proposal leaves in the same publish as its notice.
      hasProposed = messages.some(isNotice);
      return [];
    });
    const [post] = await this.#sendFromCopy(address, [content], untilProposal);
    return post;
  }

  /**
   * Comes back, and proposes these posts in this order. Pass what `announce` returned to keep his word,
   * `{ ...post, content }` to replace a text, and `{ content }` for a post that he had not announced. It does not wait
   * for the other members, who must be online to certify.
   * @param {Address} address @param {Post[]} posts
   */
  async certify(address, posts) {
    await this.#endpoint.close();
    // He stores them offline. Otherwise they would wait for the replies that he reads first.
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
   * A send draws its post's id before it awaits anything. @param {Endpoint} endpoint @param {Address} address @param
   * {Post} post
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
    // A copy that is online would wait for its spoiled messages before it closes.
    network.cut();
    return posts;
  }

  async #copyStore() {
    // The copy can finish no post, so he first finishes those that he has begun.
    // Expected: `closed`, if he is away already.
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
