// Attacks the gateway and the Registry from one IP address, with default settings, and checks that a client at another
// address is still served.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, before, describe, test } from "node:test";
import * as halfSentCalls from "../support/attacks/half_sent_calls.mjs";
import * as oneByte from "../support/attacks/one_byte.mjs";
import * as registerNames from "../support/attacks/register_names.mjs";
import * as undecidedProtocol from "../support/attacks/undecided_protocol.mjs";
import { connect } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId, groupMessage } from "../support/envelopes.mjs";
import { newKeyPair, registration } from "../support/registration.mjs";
import { until } from "../support/until.mjs";

/** The maximum number of connections, and of calls, that the gateway allows per IP address. */
const QUOTA = 1_024;
const skip = process.platform !== "linux" && "needs /proc and several loopback addresses";

describe("an attacker at a single IP address", { skip }, () => {
  let deployment;
  let client;
  let attackers = 0;

  before(async () => {
    deployment = await Deployment.start({ shards: 1 });
    // Open a new connection for each call, to simulate a client that arrives during the attack.
    client = connect(deployment.url, { nodeOptions: { agent: false } });
  });
  after(() => deployment?.stop());

  /** Runs `check` while the attack is in progress, and passes it the attack's live counters. */
  async function during({ attack }, check) {
    const stop = new AbortController();
    const counts = {};
    const attacking = attack({ url: deployment.url, address: `127.0.1.${++attackers}`, signal: stop.signal, counts });
    await Promise.all([attacking, check(counts).finally(() => stop.abort())]);
  }

  const openFiles = () => fs.readdirSync(`/proc/${deployment.runtimes()[0].pid}/fd`).length;

  for (const [module, total] of [
    [oneByte, 10_000],
    [undecidedProtocol, 2_000],
    [halfSentCalls, 10_240],
  ]) {
    test(`${module.title} are capped at the per-address quota and never reach the runtime`, async () => {
      const filesBefore = openFiles();
      await during(module, async (counts) => {
        await until("the first refusal", () => counts.refused > 0);
        assert.ok(openFiles() < filesBefore + 50);
        await until("all but one quota to be refused", () => counts.refused + counts.expired >= total - QUOTA);
        await client.publish.publish({ envelopes: [groupMessage(groupId(), "served")] });
      });
    });
  }

  test("mass registration is rate limited and cannot claim reserved names", async () => {
    await during(registerNames, async (counts) => {
      await until("refusals", () => counts.refused > 20);
      // The rate limit allows one more registration every 36 seconds.
      assert.ok(counts.admitted > 90 && counts.admitted <= 101, JSON.stringify(counts));
      for (const value of ["admin", "support"]) {
        assert.equal((await client.registry.lookup({ by: { case: "agentName", value } })).agentCard, undefined);
      }
      assert.equal((await client.registry.register(registration(newKeyPair(), "neighbour"))).result.case, "agentCard");
    });
  });
});
