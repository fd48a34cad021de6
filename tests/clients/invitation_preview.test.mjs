// Tests how an endpoint finds the first post of an invitation. Calls use HTTP so that the test can intercept a publish
// and store other envelopes ahead of it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { CALLS_OVER_HTTP, Deployment } from "../support/deployment.mjs";
import { encodeBody, PUBLISH, randomVariant } from "../support/flood.mjs";
import { parse } from "../support/raw_http.mjs";
import { until } from "../support/until.mjs";
import { decode } from "../support/wire.mjs";

test("preview() finds an invitation's first post after envelopes from a concurrent initiator", async (t) => {
  const deployment = await Deployment.start({ shards: 1, variables: CALLS_OVER_HTTP });
  t.after(() => deployment.stop());
  const { fetch } = globalThis;
  let earlier;
  // If another member starts the conversation concurrently, a race decides how many of its envelopes are stored first.
  // Publish eight random envelopes to simulate them.
  t.mock.method(globalThis, "fetch", async (url, options) => {
    if (String(url).endsWith(PUBLISH)) {
      const { envelopes } = decode(
        "xmtp.backend.v1.PublishRequest",
        Uint8Array.from(parse(Buffer.from(options.body)).messages[0]),
      );
      const own = envelopes.find(({ payload }) => payload.case === "groupMessage");
      const others = own && Array.from({ length: 8 }, () => randomVariant(own));
      if (others)
        await (earlier ??= fetch(url, { ...options, body: encodeBody("PublishRequest", { envelopes: others }) }));
    }
    return fetch(url, options);
  });
  await using ann = await Endpoint.open({ url: deployment.url, name: "ann", store: ":memory:", accept: "none" });
  await using ben = await Endpoint.open({ url: deployment.url, name: "ben", store: ":memory:" });
  await ben.send(ann.address, "May I?", { until: "stored" });
  const [{ text }] = await until("the preview", async () => (await ann.invitations())[0].preview());
  assert.equal(text, "May I?");
  assert.match(await (await earlier).text(), /grpc-status: ?0/);
});
