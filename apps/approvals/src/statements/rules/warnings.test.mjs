// Which text in a request its approver is warned of.

import assert from "node:assert/strict";
import { test } from "node:test";
import { requestDisguises, requestWarning } from "./warnings.ts";
import { markHidden } from "../../../../../web-client/ts/rules/content/hidden.ts";
import { ask, EDITABLE, NAMED_QUOTE } from "../../../../../tests/support/receipts.mjs";

const warningsOf = (fields) => requestDisguises(ask(fields).payload).map(requestWarning).join(" ");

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
