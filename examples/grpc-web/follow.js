// Publishes to a topic and follows it, using Connect's gRPC-Web client and no Conclave packages.
//
// In a clone of the repository, start `cargo xtask dev`, then run `npm install` and `npm start` in this folder.
// A second run prints the earlier envelopes too, and the first run receives the new one live.

import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { PublishService } from "./gen/xmtp/backend/v1/publish_pb.js";
import { SubscriptionService } from "./gen/xmtp/backend/v1/subscription_pb.js";

const transport = createGrpcWebTransport({ baseUrl: "http://127.0.0.1:8787" });

// A Welcome is the simplest envelope: arbitrary bytes, addressed to a 32-byte key.
const installationKey = new Uint8Array(32).fill(7);
const data = new TextEncoder().encode(`Hello at ${new Date().toISOString()}`);
const welcome = { version: { case: "v1", value: { installationKey, data } } };
await createClient(PublishService, transport).publish({
  envelopes: [{ payload: { case: "welcomeMessage", value: welcome } }],
});

// Its topic is the byte 1 followed by that key. Stored envelopes arrive first, then live ones.
const topics = [{ topic: { topic: Uint8Array.of(1, ...installationKey) } }];
const stream = createClient(SubscriptionService, transport).subscribeStatic({ topics });
for await (const { response } of stream) {
  for (const { meta, envelope } of response.value.envelopes ?? []) {
    const { data } = envelope.payload.value.version.value;
    console.log(meta.cursor.sequenceId, new TextDecoder().decode(data));
  }
}
