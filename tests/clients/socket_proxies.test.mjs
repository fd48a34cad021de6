// Proxies that let a WebSocket through, but change it. The proxy of `@cloudflare/vite-plugin` is the first of them.

import assert from "node:assert/strict";
import net from "node:net";
import path from "node:path";
import { after, before, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Backend, post, topics } from "../support/backend_client.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { groupId } from "../support/envelopes.mjs";
import { listen } from "../support/listen.mjs";
import { until } from "../support/until.mjs";

const PROTOCOLS = /(?<=^sec-websocket-protocol: ).*(?=\r)/im;

const folder = temporaryFolder();
let deployment;
before(async () => (deployment = await Deployment.start({ shards: 1 })));
after(() => deployment?.stop().then(folder.remove));

/**
 * Starts a proxy, and returns its address. `offer` edits the subprotocols that the server sees. `choose` picks the one
 * that the client sees. With `isMute`, the client's messages are dropped.
 */
function startProxy(t, { offer = (all) => all, choose, isMute = false }, target = deployment) {
  const proxy = net.createServer((client) => {
    const server = net.connect(Number(new URL(target.url).port), "127.0.0.1");
    let isSocket = false;
    let offered = [];
    client.on("data", (bytes) => {
      if (isSocket) return void (isMute || server.write(bytes));
      const text = bytes.toString("latin1");
      [isSocket, offered] = [/^upgrade: websocket/im.test(text), PROTOCOLS.exec(text)?.[0].split(", ")];
      server.write(
        text.replace(PROTOCOLS, () => offer(offered).join(", ")),
        "latin1",
      );
    });
    server.on("data", (bytes) => {
      const text = bytes.toString("latin1").replace(PROTOCOLS, (chosen) => choose?.(offered) ?? chosen);
      client.write(text, "latin1");
    });
    client.on("error", () => undefined).on("close", () => server.destroy());
    server.on("error", () => undefined).on("close", () => client.end());
    t.after(() => client.destroy());
  });
  t.after(() => void proxy.close());
  return listen(proxy);
}

/** Certifies a post through a proxy, and returns the sender's statistics. */
async function converse(t, name, behaviour) {
  const open = (url, name) => Endpoint.open({ url, name, store: path.join(folder.path, name) });
  await using peer = await open(deployment.url, `${name}-peer`);
  await using endpoint = await open(await startProxy(t, behaviour), name);
  let isSent = false;
  peer.send(endpoint.address, "hello").then(
    () => (isSent = true),
    () => undefined,
  );
  await until("the post", async () => isSent || (await endpoint.inbox().next()).value !== undefined);
  return await endpoint.statistics();
}

test("an endpoint keeps its WebSocket behind a proxy that picks the first subprotocol", async (t) => {
  const { subscribeStatic } = await converse(t, "first", { choose: ([first]) => first });
  assert.equal(subscribeStatic, 0);
});

test("an endpoint falls back if a proxy hides the subprotocol from either side", async (t) => {
  const withoutCalls = (all) => all.filter((name) => name !== "conclave.calls");
  for (const [name, behaviour] of Object.entries({
    client: { choose: () => "grpc-web" },
    server: { offer: withoutCalls, choose: () => "conclave.calls" },
  }))
    assert.ok((await converse(t, name, behaviour)).subscribeStatic > 0, name);
});

test("a subscription falls back if its WebSockets begin, but are never answered", async (t) => {
  // This deployment soon ends a stream that does not answer its ping.
  const impatient = await Deployment.start({
    shards: 1,
    variables: { CONCLAVE_KEEPALIVE_INTERVAL_MS: 300, CONCLAVE_MAX_PONG_WAIT_MS: 400 },
  });
  t.after(() => impatient.stop());
  const backend = await Backend.connect({ url: await startProxy(t, { isMute: true }, impatient) });
  t.after(() => backend.close());
  const group = groupId();
  await backend.publish([post(group, "hello")]);
  let received;
  void backend
    .subscribe(topics.groupMessages(group))
    .next()
    .then(({ value }) => (received = value));
  await until("the envelope", () => received);
});
