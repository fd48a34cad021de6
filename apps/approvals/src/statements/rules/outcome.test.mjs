// Which decisions count, and how they end a request. tests/clients/receipt.test.mjs has the rules of a receipt's reader.

import assert from "node:assert/strict";
import { test } from "node:test";
import { decisionProblem, outcomeOf } from "./outcome.ts";
import {
  ann,
  ask,
  ben,
  canonical,
  cem,
  decide,
  EDITABLE,
  hashOf,
  minute,
} from "../../../../../tests/support/receipts.mjs";

const checked = (statement) => ({ statement, hash: hashOf(statement) });
const problem = (asked, fields) => decisionProblem(checked(ask(asked)), checked(decide(ann, ask(asked), fields)));

test("a rejection comes before any approval, and a user counts once", () => {
  const request = ask({ need: 2 });
  const [yes, again, second, third, no] = [
    [ann],
    [ann, { note: "again" }],
    [ben],
    [cem],
    [ann, { verdict: "reject" }],
  ].map(([signer, fields]) => checked(decide(signer, request, fields)));
  const outcome = (...decisions) => outcomeOf(checked(request), decisions);
  assert.equal(outcome(yes, again), undefined);
  assert.deepEqual(outcome(yes, again, second, third), { outcome: "approved", decisions: [yes, second] });
  assert.deepEqual(outcome(yes, second, no), { outcome: "rejected", decisions: [no] });
});

test("a decision counts only if its edit fits the schema, and the outcome's post can carry it", () => {
  assert.equal(problem({ editable: EDITABLE }, { edit: { euros: 1 } }), undefined);
  assert.equal(problem({ editable: EDITABLE }, { edit: { euros: 401 } }), "edit");
  assert.equal(problem({ editable: { euros: { pattern: "." } } }, { edit: { euros: 1 } }), "edit");
  assert.equal(problem({ editable: { euros: {} } }, { edit: { euros: 2 ** 60 } }), "uncarriable");
  const room = 24_000 / 3 - canonical(decide(ann, ask(), { note: "" })).length;
  assert.equal(problem({ need: 3 }, { note: "x".repeat(room) }), undefined);
  assert.equal(problem({ need: 3 }, { note: "x".repeat(room + 1) }), "uncarriable");
});

test("no edit counts that would spoil the receipt, and a rejection counts whatever its date", () => {
  assert.equal(problem({ editable: EDITABLE }, { edit: { euros: 400 } }), "edit");
  const editable = { iban: {} };
  for (const iban of ["DE\u202e01", "D\u041501"]) {
    assert.equal(problem({ editable }, { edit: { iban } }), "edit");
    assert.equal(problem({ editable, input: { iban } }, { edit: { iban: `${iban}2` } }), undefined);
  }
  for (const at of [minute(-100_000), minute(100_000)]) assert.equal(problem({}, { verdict: "reject", at }), undefined);
});
