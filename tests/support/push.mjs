// A local server that acts as a webhook receiver and as a browser's push service. The entry point is `PushReceiver`.
//
// Third-party libraries verify the webhook signatures and decrypt the push messages, as an independent check.

import crypto from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import { createRequire } from "node:module";
import { buffer } from "node:stream/consumers";
import { Webhook } from "standardwebhooks";
import { groupMessage, groupTopic } from "./envelopes.mjs";

/** @typedef {ReturnType<typeof import("./clients.mjs").connect>} Client */

/** The notification that `subscribeTo` registers for a browser to display. */
export const NOTIFICATION = { title: 'A "new" post ✉', navigate: "https://app.example/inbox" };

/**
 * @typedef {object} Received
 * @property {http.IncomingHttpHeaders} headers
 * @property {Buffer} body
 */

/** A single URL on a `PushReceiver`, which records the requests sent to it. */
class Target {
  /** The requests received so far, including those still waiting for a response. @type {Received[]} */
  received = [];
  /**
   * Returns the HTTP status for a request. Override it to change or delay the response.
   * @type {(request: Received) => number | Promise<number>}
   */
  answer = () => 201;
  /** Extra headers to send with every response. @type {http.OutgoingHttpHeaders} */
  answerHeaders = {};

  constructor(/** @type {string} */ url) {
    this.url = url;
  }
}

class WebhookTarget extends Target {
  signingKey = crypto.randomBytes(32);

  /** The JSON bodies received so far. Throws if any signature is invalid. */
  get payloads() {
    const webhook = new Webhook(this.signingKey.toString("base64"));
    return this.received.map(({ headers, body }) =>
      webhook.verify(body, /** @type {Record<string, string>} */ (headers)),
    );
  }
}

/** A Web Push target, with the same keys as a browser's `PushSubscription`. */
class SubscriptionTarget extends Target {
  #key = crypto.createECDH("prime256v1");
  endpoint = this.url;
  p256dh = this.#key.generateKeys();
  auth = crypto.randomBytes(16);

  /** The decrypted JSON of the push messages received so far. Throws if any of them fails to decrypt. */
  get payloads() {
    // Loaded with `require` because the library has no type declarations.
    const { decrypt } = createRequire(import.meta.url)("http_ece");
    const keys = { version: "aes128gcm", privateKey: this.#key, authSecret: this.auth.toString("base64url") };
    return this.received.map(({ body }) => JSON.parse(decrypt(body, { ...keys })));
  }

  toJSON() {
    const keys = { p256dh: this.p256dh.toString("base64url"), auth: this.auth.toString("base64url") };
    return { endpoint: this.endpoint, expirationTime: null, keys };
  }
}

/**
 * An HTTP server for webhook and Web Push targets. For each caller, the backend sends only one webhook request to a
 * host at a time. A target that hangs therefore needs its own receiver, or it blocks the other targets.
 */
export class PushReceiver {
  origin = "";
  /** @type {Map<string, Target>} */
  #targets = new Map();
  #server = http.createServer((request, response) => this.#serve(request, response).catch(() => response.destroy()));

  static async start() {
    const receiver = new PushReceiver();
    await once(receiver.#server.listen(0, "127.0.0.1"), "listening");
    const { port } = /** @type {import("node:net").AddressInfo} */ (receiver.#server.address());
    receiver.origin = `http://127.0.0.1:${port}`;
    return receiver;
  }

  /** The environment variables that allow a deployment to send requests to this receiver. */
  get variables() {
    return { CONCLAVE_PUSH_LOCAL_ORIGINS: this.origin };
  }

  webhook() {
    return this.#add(new WebhookTarget(this.#newUrl()));
  }

  subscription() {
    return this.#add(new SubscriptionTarget(this.#newUrl()));
  }

  async stop() {
    const closed = once(this.#server.close(), "close");
    this.#server.closeAllConnections();
    await closed;
  }

  #newUrl() {
    return `${this.origin}/${crypto.randomUUID()}`;
  }

  /** @template {Target} T @param {T} target */
  #add(target) {
    this.#targets.set(target.url, target);
    return target;
  }

  /** @param {http.IncomingMessage} request @param {http.ServerResponse} response */
  async #serve(request, response) {
    const received = { headers: request.headers, body: await buffer(request) };
    const target = this.#targets.get(this.origin + request.url);
    target?.received.push(received);
    const status = target ? await target.answer(received) : 404;
    // Disable keep-alive, so that a request cannot race with the server closing an idle connection.
    response.writeHead(status, { connection: "close", ...target?.answerHeaders }).end();
  }
}

/** Generates a random id and secret for a new push recipient. */
export const newOwner = () => ({ recipientId: crypto.randomBytes(32), recipientSecret: crypto.randomBytes(32) });

/**
 * Builds the `delivery` field of a webhook registration request.
 * @param {{ url: string, signingKey: Uint8Array }} webhook
 */
export const toWebhook = ({ url, signingKey }) => ({ delivery: { case: "http", value: { url, signingKey } } });

/**
 * Registers a webhook or a Web Push subscription, and subscribes it to `groups`. Returns the recipient's id and secret.
 * @param {Client} client @param {WebhookTarget | SubscriptionTarget} target @param {Uint8Array[]} groups
 * @param {object} [subscription] Extra fields for each subscription.
 */
export async function subscribeTo(client, target, groups, subscription = {}) {
  const owner = newOwner();
  if (target instanceof SubscriptionTarget) {
    const { endpoint, p256dh, auth } = target;
    await client.webPush.register({ ...owner, endpoint, p256dh, auth, ...NOTIFICATION });
  } else await client.notification.register({ ...owner, ...toWebhook(target) });
  const adds = groups.map((group) => ({ ...groupTopic(group), ...subscription }));
  await client.notification.updateSubscriptions({ ...owner, adds });
  return owner;
}

/** Builds a random group message with `shouldPush` set. @param {Uint8Array} group @param {Uint8Array} senderKey */
export function pushedMessage(group, senderKey = crypto.randomBytes(42)) {
  const { data } = groupMessage(group, crypto.randomUUID()).payload.value;
  const senderHmac = crypto.createHmac("sha256", senderKey).update(data).digest();
  return { payload: { case: "groupMessage", value: { data, senderHmac, shouldPush: true } } };
}
