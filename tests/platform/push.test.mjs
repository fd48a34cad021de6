// Tests push notifications in the real runtime: what webhooks and push services receive, and that pushes are restricted
// to public addresses. tests/sim covers the protocol rules and crashes.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { importJWK, jwtVerify } from "jose";
import { findWorkerd } from "../../apps/cli/shared/native_binaries.mjs";
import { writeWorkerdFiles } from "../../apps/cli/shared/runtime_config.mjs";
import { readWranglerFile } from "../../apps/cli/tools/wrangler_file.mjs";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { AS_OPERATOR, OPERATOR } from "../support/operator.mjs";
import { root } from "../support/project.mjs";
import { NOTIFICATION, PushReceiver, newOwner, pushedMessage, subscribeTo, toWebhook } from "../support/push.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const EPOCH_MS = 30 * 24 * 60 * 60 * 1_000;

describe("push notifications", () => {
  let receiver;
  let deployment;
  let client;

  before(async () => {
    receiver = await PushReceiver.start();
    deployment = await Deployment.start({ shards: 2, variables: { ...receiver.variables, ...OPERATOR } });
    client = connect(deployment.url);
  });
  after(() => Promise.all([deployment?.stop(), receiver?.stop()]));

  /** Subscribes a webhook or a browser to a new group. */
  async function subscribe(target, subscription) {
    const group = envelopes.groupId();
    return { owner: await subscribeTo(client, target, [group], subscription), group };
  }

  /** Publishes a message that requests a push notification, and returns its sequence id. */
  async function say(group, senderKey) {
    const { envelopeMetas } = await client.publish.publish({ envelopes: [pushedMessage(group, senderKey)] });
    return String(envelopeMetas[0].cursor.sequenceId);
  }

  const requests = (target, count) => until(`${count} requests`, () => target.received.length >= count);
  const isGone = async (owner) =>
    (await expectFailure(() => client.notification.updateSubscriptions(owner))).code === Code.NotFound;

  // PUSH-230, PUSH-235, PUSH-259
  test("a webhook receives a valid Standard Webhooks request for messages that its owner did not send", async () => {
    const webhook = receiver.webhook();
    const key = randomBytes(42);
    const hmacEpochBase = BigInt(Math.floor(Date.now() / EPOCH_MS) - 1);
    const { owner, group } = await subscribe(webhook, { hmacEpochBase, hmacKeys: [key, key, key] });
    await say(group, key);
    const id = await say(group);
    await requests(webhook, 1);
    assert.deepEqual(webhook.payloads[0], {
      topic: Buffer.from(envelopes.groupTopic(group).topic).toString("base64"),
      sequence_id: id,
      recipient_id: owner.recipientId.toString("hex"),
    });
  });

  test("a Web Push request has a decryptable declarative notification and a valid VAPID token", async () => {
    const browser = receiver.subscription();
    await say((await subscribe(browser)).group);
    await requests(browser, 1);
    assert.deepEqual(browser.payloads[0], { web_push: 8030, mutable: true, notification: NOTIFICATION });

    const { headers } = browser.received[0];
    assert.deepEqual([headers["content-encoding"], headers.ttl, headers.urgency], ["aes128gcm", "2419200", "high"]);
    assert.equal(headers.topic, undefined);
    const [, token, key] = /^vapid t=(.+), k=(.+)$/.exec(headers.authorization);
    const point = Buffer.from((await client.webPush.getKey({})).publicKey);
    assert.equal(key, point.toString("base64url"));
    const [x, y] = [point.subarray(1, 33), point.subarray(33)].map((part) => part.toString("base64url"));
    await jwtVerify(token, await importJWK({ kty: "EC", crv: "P-256", x, y }, "ES256"), {
      audience: receiver.origin,
      subject: "https://app.example",
      requiredClaims: ["exp"],
    });
  });

  // RFC 9110, section 10.2.3. tests/sim covers each service's statuses, and how long the retry waits.
  test("a webhook that returns 429 with a `Retry-After` date is retried", async () => {
    const answerHeaders = { "retry-after": new Date().toUTCString() };
    const webhook = Object.assign(receiver.webhook(), { answer: () => 429, answerHeaders });
    await say((await subscribe(webhook)).group);
    await requests(webhook, 2);
    assert.deepEqual(webhook.payloads[1], webhook.payloads[0]);
  });

  // PUSH-234
  test("a webhook is deleted after three attempts return 410 Gone", async () => {
    const webhook = Object.assign(receiver.webhook(), { answer: () => 410 });
    const { owner, group } = await subscribe(webhook);
    await say(group);
    await requests(webhook, 3);
    await until("the recipient to be deleted", () => isGone(owner), DEFAULT_DEADLINE_MS, 200);
  });

  // PUSH-256
  test("webhook delivery does not follow redirects", async () => {
    const webhook = receiver.webhook();
    const elsewhere = receiver.webhook();
    Object.assign(webhook, { answer: () => 307, answerHeaders: { location: elsewhere.url } });
    const { group } = await subscribe(webhook);
    await say(group);
    await say(group);
    // Deliveries to a recipient run one at a time, so a second request means that the first attempt has finished.
    await requests(webhook, 2);
    assert.deepEqual(elsewhere.received, []);
  });

  // PUSH-254, PUSH-256
  test("registering an unlisted local webhook URL fails, and the URL is not logged", async () => {
    const target = { url: `${deployment.url}/secret-path`, signingKey: randomBytes(32) };
    const rejection = await expectFailure(() => client.notification.register({ ...newOwner(), ...toWebhook(target) }));
    assert.equal(rejection.code, Code.InvalidArgument);
    assert.doesNotMatch(deployment.log + rejection.message, new RegExp(`secret-path|${receiver.origin}/`));
  });

  test("the metrics count recipients, subscriptions and deliveries", async () => {
    const webhook = receiver.webhook();
    const { group } = await subscribe(webhook);
    await say(group);
    await say(group);
    await requests(webhook, 2);
    const text = await (await fetch(`${deployment.url}/metrics`, AS_OPERATOR)).text();
    assert.match(text, /^xmtp_push_recipients_total{action="registered"} [1-9]/m);
    assert.match(text, /^xmtp_push_subscriptions_total{action="added"} [1-9]/m);
    assert.match(text, /^xmtp_push_deliveries_total{channel="http",outcome="delivered"} [1-9]/m);
  });
});

// PUSH-256
test("our workerd configuration blocks pushes to local addresses unless the origin is listed", async (t) => {
  const folder = temporaryFolder();
  const receiver = await PushReceiver.start();
  t.after(() => receiver.stop().finally(folder.remove));
  const listed = receiver.webhook();
  const other = receiver.webhook();
  // Registration would reject these URLs. Here they simulate a public hostname that resolves to a private address.
  const hosts = ["127.0.0.1", "localhost", "[::ffff:127.0.0.1]", "2130706433", "0.0.0.0"];
  const posts = [...hosts.map((host) => [other.url.replace("127.0.0.1", host), false]), [listed.url, true]];
  const file = (name) => path.join(folder.path, name);
  fs.copyFileSync(path.join(root, "edge/js/outgoing_connections.js"), file("outgoing_connections.js"));
  fs.writeFileSync(
    file("entry.js"),
    `import { postPush } from "./outgoing_connections.js";
    export default {
      async test(_, env) {
        for (const [url, isLocal] of ${JSON.stringify(posts)})
          await postPush(env, url, [], new Uint8Array(1), isLocal, ${DEFAULT_DEADLINE_MS}).catch(() => {});
      },
    };`,
  );
  const { name, compatibility_date, compatibility_flags } = readWranglerFile(path.join(root, "wrangler.toml"));
  const config = { name, compatibility_date, compatibility_flags, main: file("entry.js") };
  const runtime = writeWorkerdFiles(file("runtime"), config, { site: folder.path, state: folder.path });
  // `workerd test` runs the handler above, and needs no port.
  fs.writeFileSync(runtime, fs.readFileSync(runtime, "utf8").replace(/^ *sockets = .*$/m, ""));
  await promisify(execFile)(findWorkerd(), ["test", runtime]);
  assert.deepEqual([listed.received.length, other.received.length], [1, 0]);
});
