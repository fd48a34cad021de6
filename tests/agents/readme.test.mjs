// Runs the README's `serve` samples. They are kept separate from samples.test.mjs so that the quick run includes them.
// The network link has no simulated latency, because this tests the samples and not the client.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Machine } from "../support/machine.mjs";
import { findSample, startProgram } from "../support/samples.mjs";

const PRINT_VERDICT = `
  import { checkExport } from "@conclave/client/verify";
  console.log("verdict:", (await checkExport(evidence, { key: await alice.registryKey() })).verdict);
`;

test("the README's two programs talk to each other through a standalone backend", async (t) => {
  const machine = new Machine();
  t.after(() => machine.stop());
  await machine.start();
  // Register Bob in advance, because his program does not print anything when it has registered.
  await (await machine.member("bob")).close();
  startProgram(machine, findSample("README.md", "serve(bob"));
  const alice = startProgram(
    machine,
    findSample("README.md", "alice.export").replace("await alice.close", `${PRINT_VERDICT}$&`),
  );
  await alice.line(/Noted: We ship on Friday/);
  assert.equal(await alice.line(/^verdict: /), "verdict: verified");
});
