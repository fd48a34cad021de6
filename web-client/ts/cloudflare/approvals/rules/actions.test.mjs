import assert from "node:assert/strict";
import { test } from "node:test";
import { checkActions, resolveAction, toStoredProposal } from "./actions.ts";

/** Returns a table with the action `pay`, whose schema is not from any library. */
const tableWith = (validate) => ({
  pay: { terms: { "~standard": { validate } }, describe: (terms) => `Pay ${terms}`, run() {} },
});

test("a schema may validate asynchronously", async () => {
  const actions = tableWith(async (value) => ({ value: Number(value) }));
  const resolved = await resolveAction(actions, { action: "pay", terms: "020" });
  assert.partialDeepStrictEqual(resolved, { kind: "valid", terms: 20, description: "Pay 20", timeoutMs: 10_000 });
});

test("an issue names its term, whichever form its path has", async () => {
  const issues = [{ message: "a", path: [{ key: "items" }, 0, "price"] }, { message: "b" }];
  const actions = tableWith(() => ({ value: 1, issues }));
  assert.deepEqual(await resolveAction(actions, { action: "pay", terms: 1 }), {
    kind: "invalid",
    issues: [
      { term: "items.0.price", message: "a" },
      { term: "", message: "b" },
    ],
  });
});

test("an inherited property is not an action", async () => {
  assert.deepEqual(await resolveAction({}, { action: "constructor", terms: {} }), { kind: "unknown" });
});

test("terms are proposed only if they mean the same after a round trip through JSON", async () => {
  async function store(convert) {
    const actions = tableWith((value) => ({ value: convert(value) }));
    const resolved = await resolveAction(actions, { action: "pay", terms: "20" });
    assert.ok(resolved.kind === "valid");
    return toStoredProposal(actions, "pay", resolved);
  }
  assert.deepEqual(await store(Number), { action: "pay", terms: 20 });
  assert.equal(await store((euros) => euros * 100), undefined);
  assert.equal(await store(BigInt), undefined);
});

test("an invalid table of actions is rejected with the action's name", () => {
  const { pay } = tableWith(() => ({ value: 1 }));
  checkActions({ pay });
  assert.throws(() => checkActions(undefined), /`actions` must be an object/);
  assert.throws(() => checkActions({ pay: { ...pay, terms: {} } }), /`pay` must be a Standard Schema/);
  for (const name of ["describe", "run"])
    assert.throws(() => checkActions({ pay: { ...pay, [name]: undefined } }), /`pay` needs the functions/);
  checkActions({ pay: { ...pay, timeoutMs: 300_000 } });
  for (const timeoutMs of [0, 300_001, "5000"])
    assert.throws(() => checkActions({ pay: { ...pay, timeoutMs } }), /`timeoutMs` of the action `pay` must be/);
});
