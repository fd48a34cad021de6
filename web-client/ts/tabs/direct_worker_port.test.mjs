// Tests a page and its worker, connected by a real port and by a fake channel that the test can observe.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { withDirectPort } from "./direct_worker_port.ts";
import { TabClient } from "./tab_client.ts";

const never = () => new Promise(() => undefined);

/**
 * Creates a fake `PeerConnector` whose channels deliver faster than any port. Only the worker requests the store's
 * lock.
 */
function fastPeers() {
  const channels = new Set();
  const posted = [];
  return {
    posted,
    channel(tab, onMessage) {
      const own = { tab, onMessage };
      channels.add(own);
      return {
        postMessage(message) {
          posted.push(message.kind);
          for (const other of channels)
            if (other !== own && other.tab === tab) queueMicrotask(() => other.onMessage(message));
        },
        close: () => channels.delete(own),
      };
    },
    acquireOwnership: async () => () => undefined,
    markAlive: async () => () => undefined,
    onTabLeft: () => undefined,
  };
}

/**
 * Opens a page whose worker owns the store. The worker's endpoint responds to each call with the name of the operation.
 */
async function pageWithWorker(t) {
  const peers = fastPeers();
  const options = { host: { peers: () => peers }, store: "store", agent: { name: "ann" }, isShared: true };
  const { promise: closed, resolve: close } = Promise.withResolvers();
  const call = async (operation) => operation;
  const run = async () => ({
    name: "ann",
    call,
    closed,
    close,
    waitForPendingCalls: async () => undefined,
    watch: () => () => undefined,
    whenViewsAreCurrent: () => undefined,
  });
  const { port1: pagePort, port2: workerPort } = new MessageChannel();
  const startWorker = async (_signal, _isTakeover, { tab, receive }) => {
    pagePort.on("message", (data) =>
      receive(data, (message) => pagePort.postMessage({ kind: "tab-channel", message })),
    );
    const worker = TabClient.join({ ...options, run, peers: withDirectPort(peers, tab, workerPort) });
    return { ended: never(), close: () => worker.close() };
  };
  const page = TabClient.join({ ...options, startWorker });
  t.after(() => page.close().finally(() => pagePort.close()));
  await page.waitUntilOpen();
  return { page, peers, workerPort, endEndpoint: close };
}

test("calls between a page and its own worker bypass the broadcast channel", async (t) => {
  const { page, peers } = await pageWithWorker(t);
  assert.equal(await page.call("name", []), "name");
  assert.deepEqual(new Set(peers.posted), new Set(["hello", "owner"]));
});

test("a page receives its worker's final response before the worker's shutdown notification", async (t) => {
  const { page, workerPort, endEndpoint } = await pageWithWorker(t);
  await page.call("name", []);
  const left = new Promise((resolve) => page.watch(([{ role }]) => role === "waiting" && resolve("left")));
  await once(workerPort, "message");
  // End the endpoint in the same task that sends its response.
  const post = workerPort.postMessage.bind(workerPort);
  workerPort.postMessage = (direct) => {
    post(direct);
    endEndpoint();
  };
  assert.equal(await Promise.race([page.call("retire", []), left]), "retire");
  await left;
});
