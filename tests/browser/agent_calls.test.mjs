// Tests endpoints against a deployment that requires an agent's proof on every call and has a tight rate limit.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { request } from "../support/raw_http.mjs";
import { inBrowser } from "../support/suite.mjs";

const OPERATOR = "o".repeat(32);

describe("endpoints that authenticate with only an agent proof", () => {
  const variables = {
    CONCLAVE_AUTH_ENABLED: true,
    CONCLAVE_AUTH_AGENTS: true,
    CONCLAVE_OPERATOR_TOKEN: OPERATOR,
    CONCLAVE_RATE_PUBLISH_IP: "2/1",
  };
  const suite = inBrowser({ shards: 1, variables });

  const places = {
    shared: "when they share a connection and their clock is a day slow",
    worker: "when they run in workers",
    polling: "when they poll",
  };
  for (const [place, description] of Object.entries(places)) {
    test(`agents deliver a post despite the publish rate limit ${description}`, async () => {
      const page = await suite.browser.newPage();
      await page.goto(`${suite.deployment.url}/favicon.svg`);
      const text = await page.evaluate(async (where) => {
        const { Backend } = await import("/client/backend.js");
        const { Endpoint } = await import("/client/index.js");
        const url = location.origin;
        const { now } = Date;
        if (where === "shared") Date.now = () => now() - 86_400_000;
        const options = {
          shared: { backend: await Backend.connect({ url }) },
          worker: { url, worker: "dedicated" },
          polling: {
            url,
            fetch: (to, init) => (to.includes("/Subscribe") ? Promise.reject(new Error("blocked")) : fetch(to, init)),
          },
        }[where];
        const [a, b] = await Promise.all(
          ["a", "b"].map((name) => Endpoint.open({ ...options, name: `${where}-${name}` })),
        );
        await a.send(`agent:${where}-b`, "proven");
        return (await b.messages().next()).value.message.content[0].text;
      }, place);
      assert.equal(text, "proven");
      const { body } = await request(suite.deployment.url, "/metrics", {
        method: "GET",
        headers: { authorization: `Bearer ${OPERATOR}` },
      });
      assert.match(String(body), /^xmtp_rate_limit_rejections_total\{category="publish"/m);
      assert.doesNotMatch(String(body), /xmtp_auth_rejections_total/);
    });
  }
});
