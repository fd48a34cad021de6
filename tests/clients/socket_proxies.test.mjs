// Tests the client behind proxies that forward a WebSocket but interfere with it. The first test imitates the proxy in
// `@cloudflare/vite-plugin`.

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
 * Starts a proxy and returns its URL. `offer` rewrites the list of subprotocols that the server sees, and `choose`
 * selects the subprotocol that the client sees. If `isMute` is set, the proxy drops the client's WebSocket messages.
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

/** Sends a post to an endpoint that connects through a proxy, and returns that endpoint's call statistics. */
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

test("an endpoint keeps its WebSocket behind a proxy that picks the subprotocol itself", async (t) => {
  for (const [name, choose] of Object.entries({ first: (all) => all[0], last: (all) => all.at(-1) }))
    assert.equal((await converse(t, name, { choose })).subscribeStatic, 0, name);
});

test("an endpoint falls back to SubscribeStatic if a proxy hides the subprotocol from the server", async (t) => {
  const offer = (all) => all.filter((name) => name !== "conclave.calls");
  for (const [name, behaviour] of Object.entries({
    hidden: { offer },
    claimed: { offer, choose: () => "conclave.calls" },
  }))
    assert.ok((await converse(t, name, behaviour)).subscribeStatic > 0, name);
});

test("a subscription still receives envelopes if a proxy drops the client's WebSocket messages", async (t) => {
  // This deployment quickly closes a stream that does not reply to its ping.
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
