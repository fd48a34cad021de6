// Tests where an endpoint looks for the first post of an invitation. The calls go over HTTP, so that the test can get
// ahead of one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { CALLS_OVER_HTTP, Deployment } from "../support/deployment.mjs";
import { encodeBody, PUBLISH, randomVariant } from "../support/flood.mjs";
import { parse } from "../support/raw_http.mjs";
import { until } from "../support/until.mjs";
import { decode } from "../support/wire.mjs";

test("a preview finds the first post behind the envelopes of a second beginner", async (t) => {
  const deployment = await Deployment.start({ shards: 1, variables: CALLS_OVER_HTTP });
  t.after(() => deployment.stop());
  const { fetch } = globalThis;
  let earlier;
  // A race decides how many envelopes another beginner gets in first. These stand in for them.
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
