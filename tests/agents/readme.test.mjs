// Runs the READMEs' samples of an approval and of `serve`. They are apart from samples.test.mjs so that the quick run has them.
// The link is not delayed, because this tests the samples and not the client.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Machine, texts } from "../support/machine.mjs";
import { Stage } from "../support/sample_stage.mjs";
import { sampleWith, startProgram } from "../support/samples.mjs";
import { until } from "../support/until.mjs";

const DANA = "user:dana@example.org";
const IMPORTS = /^import .*$/gm;

/** An `ApprovalAgent` whose method `run` runs a sample with the object's endpoint, and returns the file that it prints. */
const inObject = (sample) => `import { ApprovalAgent } from "@conclave/approvals/cloudflare";
  ${sample.match(IMPORTS).join("\n")}
  class Sample extends ApprovalAgent {
    async run() {
      let printed;
      const console = { log: (file) => (printed = file) };
      const fetch = async () => new Response("3 chairs");
      await this.use(async (endpoint) => { ${sample.replace(IMPORTS, "")} });
      return printed.text();
    }
    onApproval({ key, outcome }) { return key + " is " + outcome; }
  }`;

test("the README's approval asks from an `AgentObject`, a device approves, and the receipt is valid", async (t) => {
  const stage = new Stage();
  t.after(() => stage.stop());
  await stage.start();
  const { approvals, verifyApproval } = await stage.load("@conclave/approvals");
  const dana = await stage.partner(DANA);
  const call = await stage.startObject("shop", inObject(sampleWith("apps/approvals/README.md", "shop.example/quote")));
  await call("start");

  async function approve() {
    const request = await approvals(dana, { from: ["agent:shop"] }).next();
    const quote = await request.files[0].blob();
    assert.equal(await quote.text(), "3 chairs");
    await request.approve();
  }
  const [receipt] = await Promise.all([call("run"), approve()]);
  const expect = { asker: "agent:shop", to: DANA, key: "order-1042" };
  await verifyApproval(receipt, { registryKey: await dana.registryKey(), expect });
  await until("the object's reply", async () => (await texts(dana, "agent:shop")).includes("order-1042 is approved"));
});

test("the README's two programs talk, with only their port changed, on the backend alone", async (t) => {
  const machine = new Machine();
  t.after(() => machine.stop());
  await machine.start();
  // Bob's program does not say when it has registered.
  await (await machine.member("bob")).close();
  startProgram(machine, sampleWith("README.md", "serve(bob"));
  await startProgram(machine, sampleWith("README.md", "alice.export")).line(/Noted: We ship on Friday/);
});
