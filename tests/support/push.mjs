// A local server that plays webhooks and a browser's push service. Start at `PushReceiver`.
//
// Libraries that we did not write check each webhook's signature and decrypt each push.

import crypto from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import { createRequire } from "node:module";
import { buffer } from "node:stream/consumers";
import { Webhook } from "standardwebhooks";
import { groupMessage, groupTopic } from "./envelopes.mjs";

/** @typedef {ReturnType<typeof import("./clients.mjs").connect>} Client */

/** What `subscribeTo` asks a browser to show. */
export const NOTIFICATION = { title: 'A "new" post ✉', navigate: "https://app.example/inbox" };

/**
 * @typedef {object} Received
 * @property {http.IncomingHttpHeaders} headers
 * @property {Buffer} body
 */

/** One URL of a receiver. */
class Target {
  /** The requests so far, including those that have no answer yet. @type {Received[]} */
  received = [];
  /** Replace this to answer with another status, or later. @type {(request: Received) => number | Promise<number>} */
  answer = () => 201;
  /** More headers for each answer. @type {http.OutgoingHttpHeaders} */
  answerHeaders = {};

  constructor(/** @type {string} */ url) {
    this.url = url;
  }
}

class WebhookTarget extends Target {
  signingKey = crypto.randomBytes(32);

  /** The JSON bodies so far. Throws if a signature is wrong. */
  get payloads() {
    const webhook = new Webhook(this.signingKey.toString("base64"));
    return this.received.map(({ headers, body }) =>
      webhook.verify(body, /** @type {Record<string, string>} */ (headers)),
    );
  }
}

/** Has the keys of a browser's `PushSubscription`. */
class SubscriptionTarget extends Target {
  #key = crypto.createECDH("prime256v1");
  endpoint = this.url;
  p256dh = this.#key.generateKeys();
  auth = crypto.randomBytes(16);

  /** The decrypted JSON of the pushes so far. Throws if one does not decrypt. */
  get payloads() {
    // The library has no type declarations.
    const { decrypt } = createRequire(import.meta.url)("http_ece");
    const keys = { version: "aes128gcm", privateKey: this.#key, authSecret: this.auth.toString("base64url") };
    return this.received.map(({ body }) => JSON.parse(decrypt(body, { ...keys })));
  }

  toJSON() {
    const keys = { p256dh: this.p256dh.toString("base64url"), auth: this.auth.toString("base64url") };
    return { endpoint: this.endpoint, expirationTime: null, keys };
  }
}

/** A caller's webhooks get one request at a time from each host. So give a target that hangs its own receiver. */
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

  /** The variables that let a deployment reach this receiver. */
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
    // Without keep-alive, no request can meet a connection that the server is just closing.
    response.writeHead(status, { connection: "close", ...target?.answerHeaders }).end();
  }
}

/** The id and the secret of a new recipient. */
export const newOwner = () => ({ recipientId: crypto.randomBytes(32), recipientSecret: crypto.randomBytes(32) });

/** The `delivery` of a request that registers a webhook. @param {{ url: string, signingKey: Uint8Array }} webhook */
export const toWebhook = ({ url, signingKey }) => ({ delivery: { case: "http", value: { url, signingKey } } });

/**
 * Registers a webhook or a browser's subscription, and subscribes it to groups. Returns its id and its secret.
 * @param {Client} client @param {WebhookTarget | SubscriptionTarget} target @param {Uint8Array[]} groups
 * @param {object} [subscription] More fields for each subscription.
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

/** A new group message that asks for a push. @param {Uint8Array} group @param {Uint8Array} senderKey */
export function pushedMessage(group, senderKey = crypto.randomBytes(42)) {
  const { data } = groupMessage(group, crypto.randomUUID()).payload.value;
  const senderHmac = crypto.createHmac("sha256", senderKey).update(data).digest();
  return { payload: { case: "groupMessage", value: { data, senderHmac, shouldPush: true } } };
}
