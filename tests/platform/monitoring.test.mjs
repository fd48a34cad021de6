// Tests that the alert rules and the dashboard in apps/cli/monitoring/ use only metrics and labels that a deployment
// exposes.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, before, describe, test } from "node:test";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId, groupMessage, groupTopic } from "../support/envelopes.mjs";
import { KeySetServer, keyPair } from "../support/issuer.mjs";
import { OPERATOR } from "../support/operator.mjs";
import { until } from "../support/until.mjs";

const API_KEY = "an-api-key-of-32-bytes-and-more-than-that";
/**
 * The PromQL keywords and functions that the monitoring files use, plus the metric and labels that Prometheus itself
 * adds.
 */
const OF_PROMETHEUS = [
  "and",
  "by",
  "changes",
  "group_left",
  "histogram_quantile",
  "increase",
  "on",
  "predict_linear",
  "rate",
  "sum",
  "up",
  "job",
  "instance",
];

const read = (name) => fs.readFileSync(new URL(`../../apps/cli/monitoring/${name}`, import.meta.url), "utf8");

describe("the monitoring files", () => {
  let deployment;
  let exposed;
  let issuer;

  // A metric family is exposed only after its first event, so trigger one event of each kind.
  before(async () => {
    issuer = await KeySetServer.start([await keyPair("a-kid", "ES256")]);
    deployment = await Deployment.start({
      shards: 2,
      variables: {
        ...OPERATOR,
        CONCLAVE_AUTH_ENABLED: "true",
        CONCLAVE_AUTH_API_KEY_app: API_KEY,
        CONCLAVE_AUTH_JWKS_URL: issuer.url,
        CONCLAVE_KEEPALIVE_INTERVAL_MS: "500",
        CONCLAVE_RATE_PUBLISH_API_KEY: "3/3600",
      },
    });
    const client = connect(deployment.url);
    const options = { headers: { authorization: `Bearer ${API_KEY}` } };
    await expectFailure(() => client.query.query({}));
    await expectFailure(() => client.publish.publish({ envelopes: [{}] }, options));
    const limited = await expectFailure(async () => {
      for (let count = 0; count < 10; count += 1)
        await client.publish.publish({ envelopes: [groupMessage(groupId(), "x")] }, options);
    });
    assert.equal(limited.code, Code.ResourceExhausted);
    const signatures = [{ accountId: `eip155:1:0x${"11".repeat(20)}`, hash: new Uint8Array(32) }];
    await expectFailure(() => client.identity.verifySmartContractWalletSignatures({ signatures }, options));
    const leave = new AbortController();
    await expectFailure(async () => {
      for await (const _ of client.subscription.subscribeStatic(
        { topics: [{ topic: groupTopic(groupId()) }] },
        { ...options, signal: leave.signal },
      ))
        leave.abort();
    });
    exposed = await until("the stream's end to be counted", async () => {
      const response = await fetch(`${deployment.url}/metrics`, {
        headers: { authorization: `Bearer ${OPERATOR.CONCLAVE_OPERATOR_TOKEN}` },
      });
      const text = await response.text();
      return text.includes("xmtp_stream_ended_total") && text;
    });
  });
  after(async () => {
    await deployment?.stop();
    issuer?.stop();
  });

  /**
   * Asserts that every identifier in `expression` is part of PromQL, an exposed metric, or a label of one of the
   * metrics in the expression.
   */
  function assertExposed(expression) {
    // Prometheus parses the parentheses after these keywords as a list of labels, and fails to start if they contain
    // anything else.
    assert.doesNotMatch(expression, /\b(by|on|group_left) *\([\w, ]*[^\w, )]/);
    const words = expression.replaceAll(/"[^"]*"|\[[^\]]*\]/g, "").match(/[a-z_]\w*/gi);
    const samples = exposed.split("\n").filter((line) => words.includes(/^\w+/.exec(line)?.[0]));
    const known = [...OF_PROMETHEUS, ...samples.flatMap((line) => line.match(/^\w+|\w+(?==")/g))];
    assert.deepEqual(
      words.filter((word) => !known.includes(word)),
      [],
      expression,
    );
  }

  // OPS-016, OPS-017
  test("every alert is documented and uses only exposed metrics and labels", () => {
    const rules = read("alerts.yml").split("- alert: ").slice(1);
    assert.ok(rules.length > 0);
    for (const rule of rules) {
      const [, name, expression] = /^(\w+)\n +expr: (.+)\n +for:/.exec(rule);
      assertExposed(expression);
      assert.ok(read("../../../docs/monitoring.md").includes(`\`${name}\``), name);
    }
  });

  // OPS-017
  test("the shard paused and shard down alerts wait longer than shard reports are cached", () => {
    const [, cachedMinutes] = /REPORTS_LIFETIME_MS: u64 = (\d+) \* 60 \* 1_000;/.exec(
      read("../../../edge/src/metrics.rs"),
    );
    for (const metric of ["conclave_shard_paused", "conclave_shard_up"]) {
      const [, minutes] = new RegExp(`expr: ${metric} .*\n +for: (\\d+)m`).exec(read("alerts.yml"));
      assert.ok(Number(minutes) > Number(cachedMinutes), metric);
    }
  });

  // OPS-016, OPS-017
  test("every dashboard panel uses only exposed metrics and labels", () => {
    const targets = JSON.parse(read("dashboard.json")).panels.flatMap((panel) => panel.targets);
    assert.ok(targets.length > 0);
    for (const { expr, legendFormat } of targets) assertExposed(`${expr} ${legendFormat.match(/{{.*?}}/g) ?? ""}`);
  });

  // OPS-016
  test("metrics count events under the documented labels and report each shard's size", () => {
    for (const line of [
      'xmtp_publish_rejections_total{reason="REASON_MALFORMED_PAYLOAD"} 1',
      'xmtp_scw_verifications_total{result="error"} 1',
      'xmtp_stream_sessions{kind="static"} 0',
      'xmtp_stream_ended_total{reason="client"} 1',
    ])
      assert.ok(exposed.includes(`${line}\n`), `${line} is missing from\n${exposed}`);
    assert.equal(exposed.match(/^conclave_shard_storage_bytes{shard="[01]"} [1-9]\d+$/gm).length, 2);
  });
});
