// Tests key rotation in which the issuer adds a key and signs with it immediately, long before the deployment's next
// scheduled refresh of the key set.

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { pipeline } from "node:stream";
import { after, before, describe, test } from "node:test";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { KeySetServer, keyPair, now, sign } from "../support/issuer.mjs";

const { Backend, topics } = await import(new URL("../../target/client-package/dist/backend.js", import.meta.url));

const tokenOf = (pair) => sign(pair, { exp: now() + 300 });

/** Starts a TCP relay to `url` whose connections can be cut while the deployment keeps running with its cached keys. */
async function startRelay(url) {
  const sockets = [];
  const server = net.createServer((socket) => {
    sockets.push(socket);
    pipeline(socket, net.connect(Number(new URL(url).port), "127.0.0.1"), socket, () => {});
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const cut = () => sockets.splice(0).forEach((socket) => socket.destroy());
  return {
    url: `http://127.0.0.1:${server.address().port}`,
    cut,
    stop: () => {
      cut();
      server.close();
    },
  };
}

describe("key rotation", () => {
  let issuer;
  let deployment;

  const publish = async (pair, group = envelopes.groupId()) =>
    connect(deployment.url).publish.publish(
      { envelopes: [envelopes.groupMessage(group, pair.kid)] },
      { headers: { authorization: `Bearer ${await tokenOf(pair)}` } },
    );
  const addKey = async (kid) => {
    issuer.keys.push(await keyPair(kid, "EdDSA"));
    return issuer.keys.at(-1);
  };

  before(async () => {
    issuer = await KeySetServer.start([await keyPair("first", "EdDSA")]);
    const variables = { CONCLAVE_AUTH_ENABLED: "true", CONCLAVE_AUTH_JWKS_URL: issuer.url };
    deployment = await Deployment.start({ shards: 1, variables });
  });
  after(async () => {
    await deployment?.stop();
    issuer?.stop();
  });

  test("first calls with a new key succeed and share one key set fetch, even just after a bogus key", async () => {
    const invented = await keyPair("invented", "EdDSA");
    assert.equal((await expectFailure(() => publish(invented))).code, Code.Unauthenticated);
    const fetches = issuer.requests;
    const pair = await addKey("second");
    await Promise.all(Array.from({ length: 10 }, () => publish(pair)));
    assert.equal(issuer.requests, fetches + 1);
  });

  test("a Backend subscription resumes if its connection drops during a key rotation", async (t) => {
    const relay = await startRelay(deployment.url);
    t.after(relay.stop);
    const backend = await Backend.connect({ url: relay.url, credential: () => tokenOf(issuer.keys.at(-1)) });
    t.after(() => backend.close());
    const group = envelopes.groupId();
    const subscription = backend.subscribe(topics.groupMessages(group));
    await subscription.caughtUp();
    // Remove the key that signed the client's cached token, so that the client must request a new token.
    issuer.keys = [];
    const known = await addKey("third");
    await publish(known);
    await addKey("fourth");
    relay.cut();
    const { envelopeMetas } = await publish(known, group);
    assert.equal((await subscription.next()).value.meta.sequenceId, envelopeMetas[0].cursor.sequenceId);
  });

  test("while the issuer is down, a new key fails with UNAVAILABLE and a cached key still works", async () => {
    issuer.misbehave = (_, response) => response.writeHead(503).end();
    const pair = await addKey("last");
    assert.equal((await expectFailure(() => publish(pair))).code, Code.Unavailable);
    await publish(issuer.keys[0]);
  });
});
