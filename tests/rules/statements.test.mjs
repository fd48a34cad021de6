// The rules that only an asker or a device applies to statements. `clients/receipt.test.mjs` has those of a receipt's reader.

import assert from "node:assert/strict";
import { test } from "node:test";
import { decisionProblem, outcomeOf } from "../../target/client-package/dist/rules/approvals/outcome.js";
import { requestDisguises, requestWarning } from "../../target/client-package/dist/rules/approvals/warnings.js";
import { markHidden } from "../../target/client-package/dist/rules/content/hidden.js";
import { invalidField, parseStatement } from "../../target/client-package/dist/rules/content/statement.js";
import { ann, ask, ben, canonical, cem, decide, EDITABLE, hashOf, minute, NAMED_QUOTE } from "../support/receipts.mjs";

const checked = (statement) => ({ statement, hash: hashOf(statement) });
const problem = (asked, fields) => decisionProblem(checked(ask(asked)), checked(decide(ann, ask(asked), fields)));
const warningsOf = (fields) => requestDisguises(ask(fields).payload).map(requestWarning).join(" ");

test("a payload's first invalid field is named", () => {
  const request = ask();
  const team = Array.from({ length: 33 }, (_, index) => `user:${100 + index}`);
  for (const [field, { payload }] of [
    [undefined, ask({ to: team.slice(1), need: 6 })],
    ["kind", ask({ kind: "constructor" })],
    ["at", ask({ at: "2026-11-03T09:00:00Z" })],
    ["at", ask({ at: "2026-11-03T24:00:00.000Z" })],
    ["key", ask({ key: "a\nb" })],
    ["to", ask({ to: team })],
    ["to", ask({ to: [ann.by, ann.by] })],
    ["to", ask({ to: ["agent:shop"] })],
    ["to", ask({ to: ["group:ann,ben"] })],
    ["need", ask({ need: 4 })],
    ["need", ask({ to: team.slice(1), need: 7 })],
    ["editable", ask({ editable: {} })],
    ["editable", ask({ editable: { toString: {} } })],
    ["files", ask({ files: [{ ...NAMED_QUOTE, key: "secret" }] })],
    ["edit", decide(ann, request, { edit: {} })],
    ["edit", decide(ann, request, { verdict: "reject", edit: { euros: 1 } })],
  ])
    assert.equal(invalidField(payload), field, JSON.stringify(payload));
  assert.equal(parseStatement(request, "request"), request);
  assert.equal(parseStatement(request, "decision"), undefined);
});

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

test("a request is warned of for hidden and look-alike text", () => {
  assert.equal(warningsOf({ files: [NAMED_QUOTE], editable: EDITABLE }), "");
  assert.match(warningsOf({ text: `Buy a chair${"\n".repeat(40)}and a yacht` }), /^The request has hidden characters/);
  assert.match(warningsOf({ input: { to: "P\u0430yPal" } }), /letters that look like others/);
  assert.match(warningsOf({ by: "user:b\u043ess" }), /letters that look like others/);
  assert.match(warningsOf({ files: [{ ...NAMED_QUOTE, name: "quote.pdf.exe" }] }), /name hides its ending/);
});

test("the marks in a Hebrew, Arabic or Persian price are no attack, also in an English sentence", () => {
  for (const locale of ["he", "ar", "ar-EG", "ar-MA", "fa", "ur", "ckb"]) {
    for (const currency of ["ILS", "USD", "EGP", "SAR", "CNY", "IRR"]) {
      for (const amount of [1234.5, -40]) {
        const price = new Intl.NumberFormat(locale, { style: "currency", currency }).format(amount);
        assert.equal(markHidden(price), price, `${locale} ${currency}`);
        for (const text of [`Refund ${price} to Dana?`, `להחזיר ${price} במקום ${price}?`])
          assert.equal(warningsOf({ text, input: { price } }), "", `${locale} ${currency}`);
      }
    }
  }
});
