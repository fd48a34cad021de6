// `conclave verify` and `conclave-agent verify`, on receipts. Neither needs a deployment.

import assert from "node:assert/strict";
import path from "node:path";
import { after, test } from "node:test";
import { AGENT, Child } from "../support/machine.mjs";
import { copyCommand, makeProject } from "../support/project.mjs";
import { ann, ask, decide, end, NAMED_QUOTE, QUOTE, receiptOf, registry } from "../support/receipts.mjs";

const CLI = "cli/conclave.mjs";
const KEY = ["--key", registry.fingerprint];

const request = ask({ files: [NAMED_QUOTE] });
const approval = end(request, "approved", [decide(ann, request)]);
const project = makeProject({
  "month/7/receipt.json": registry.receipt(approval),
  "month/7/quote.pdf": await QUOTE.text(),
  "month/8.json": receiptOf({ key: "refund-8" }, "rejected", [ann, { verdict: "reject" }]),
  "edit.json": receiptOf({ editable: { euros: {} } }, "edited", [ann, { edit: { euros: 4 } }]),
  "month/notes.txt": "nothing",
});
after(() => project.remove());
copyCommand(path.join(project.path, "cli"));

async function verify(program, ...words) {
  const child = new Child([process.execPath, program, "verify", ...words], { cwd: project.path });
  return { exit: await child.ended, lines: child.lines };
}

test("both commands exit with 0 only for an approval with its own files", async () => {
  for (const program of [CLI, AGENT]) {
    for (const [files, expected] of [
      [["month/7/receipt.json", "month/7/quote.pdf"], 0],
      [["month/7/receipt.json", "month/notes.txt"], 1],
      [["month/8.json"], 6],
      [["edit.json"], 7],
    ]) {
      const { exit, lines } = await verify(program, ...files, ...KEY);
      assert.equal(exit, expected, lines.join("\n"));
      assert.match(lines[0], /^By the server's word, ann@example.org/);
    }
  }
});

test("a folder gets one row for each receipt, and two outcomes under one key are found", async () => {
  const honest = await verify(CLI, "month", ...KEY);
  assert.equal(honest.exit, 0, honest.lines.join("\n"));
  assert.deepEqual(
    honest.lines.map((line) => line.split("\t", 4).join(" ")),
    [
      '"7/receipt.json" verified 2026-11-03T09:03:00.000Z "refund-7"',
      '"8.json" unapproved 2026-11-03T09:03:00.000Z "refund-8"',
      'Not checked, because they are no receipts: "notes.txt"',
    ],
  );
  assert.equal((await verify(CLI, "month")).exit, 4);
  // Another copy of the same outcome is no conflict. This one only warns, because it has no date.
  project.write("month/copy.json", registry.receipt(approval, { isDated: false }));
  assert.equal((await verify(CLI, "month", ...KEY)).exit, 5);
  // Nor can an approver accuse the asker, by signing the same decision on another device.
  const again = decide(registry.device("ann@example.org", "phone"), request);
  project.write("month/copy.json", registry.receipt({ ...approval, decisions: [again] }));
  assert.equal((await verify(CLI, "month", ...KEY)).exit, 0);

  for (const lie of [
    registry.receipt(end(request, "withdrawn", [])),
    receiptOf({ text: "Again?" }, "approved", [ann]),
  ]) {
    project.write("month/copy.json", lie);
    const { exit, lines } = await verify(CLI, "month", ...KEY);
    assert.equal(exit, 1);
    assert.ok(lines.includes('One asker signed different outcomes under one key: "7/receipt.json", "copy.json"'));
  }
  project.write("month/copy.json", registry.receipt(approval).replace("400", "4"));
  assert.equal((await verify(CLI, "month", ...KEY)).exit, 1);
});

test("a receipt with a damaged start fails its folder, and an emptied one warns", async () => {
  project.write("damaged/7.json", receiptOf({}, "approved", [ann]));
  project.write("damaged/8.json", "");
  assert.equal((await verify(CLI, "damaged", ...KEY)).exit, 5);
  project.write("damaged/8.json", registry.receipt(approval).replace("decisions", "decisionz"));
  const { exit, lines } = await verify(CLI, "damaged", ...KEY);
  assert.deepEqual([exit, lines[1].split("\t", 2)], [1, ['"8.json"', "failed"]]);
});
