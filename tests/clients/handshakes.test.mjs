// Tests that our clients authenticate their WebSockets without putting a secret in the handshake, which Cloudflare
// logs. `socket.test.mjs` in the client's transport folder cites the source, and covers the failure cases.

import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import { after, before, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Backend, post, topics } from "../support/backend_client.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId } from "../support/envelopes.mjs";
import { until } from "../support/until.mjs";

/** @import { TestContext } from "node:test" */

const KEY = "an-api-key-of-32-bytes-and-more-than-that";
const PROTOCOLS = ["conclave.calls", "grpc-web"];

/** @type {Deployment} */
let deployment;
before(async () => {
  const variables = { CONCLAVE_AUTH_ENABLED: "true", CONCLAVE_AUTH_API_KEY_app: KEY };
  deployment = await Deployment.start({ shards: 1, variables });
});
after(() => deployment?.stop());

const socketUrl = () => `${deployment.url.replace("http", "ws")}/xmtp.backend.v1.SubscriptionService/Subscribe`;

/** Returns a list to which each new WebSocket is added, with the arguments of its constructor in `handshake`. */
function recordSockets(/** @type {TestContext} */ t) {
  /** @type {RecordedSocket[]} */
  const sockets = [];
  class RecordedSocket extends WebSocket {
    messages = 0;

    constructor(/** @type {ConstructorParameters<typeof WebSocket>} */ ...handshake) {
      super(...handshake);
      this.handshake = handshake;
      this.addEventListener("message", () => (this.messages += 1));
      sockets.push(this);
    }
  }
  t.mock.property(globalThis, "WebSocket", RecordedSocket);
  return sockets;
}

test("an endpoint reconnects with the same handshake as its first, which has no credential or proof", async (t) => {
  const sockets = recordSockets(t);
  await using endpoint = await Endpoint.open({ url: deployment.url, name: "back", store: ":memory:", credential: KEY });
  // The greeting, Started and Applied.
  await until("the first stream", () => sockets[0]?.messages >= 3);
  sockets[0].close();
  await until("the second stream", () => sockets[1]?.messages >= 3);
  for (const { handshake } of sockets) assert.deepEqual(handshake, [socketUrl(), PROTOCOLS]);
  await until("the endpoint to be online", () => endpoint.state.connection.state === "online");
});

test("`conclave check` streams over a WebSocket whose handshake has no credential", async (t) => {
  // The `conclave` package imports its copy of the client as `#client/…`.
  const dist = new URL("../../target/client-package/dist/", import.meta.url);
  const hooks = registerHooks({
    resolve: (specifier, context, next) => next(specifier.replace(/^#client\/(.+)/, `${dist}$1.js`), context),
  });
  const { StreamScanner, streamOverWebSocket } = await import("../../apps/cli/check/streams.mjs");
  hooks.deregister();
  const backend = await Backend.connect({ url: deployment.url, credential: KEY });
  t.after(() => backend.close());
  const group = groupId();
  await backend.publish([post(group, "hello")]);

  const sockets = recordSockets(t);
  const read = (/** @type {string} */ credential) => {
    const connection = { url: deployment.url, headers: { authorization: `Bearer ${credential}`, cookie: "a=b" } };
    const chunks = streamOverWebSocket(connection, topics.groupMessages(group), t.signal);
    return new StreamScanner(chunks).readUntil(Buffer.from("hello"));
  };
  await read(KEY);
  assert.deepEqual(sockets[0].handshake, [socketUrl(), { protocols: PROTOCOLS, headers: { cookie: "a=b" } }]);
  await assert.rejects(read("withdrawn"), { code: "refused" });
});
