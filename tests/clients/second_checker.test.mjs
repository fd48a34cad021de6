// Compares our checker of receipts with that of the Python package, which follows apps/approvals/docs/receipt-format.md.
// If they differ, the page or one of the checkers is wrong.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import fs from "node:fs";
import { createInterface } from "node:readline";
import { after, test } from "node:test";
import { checkFile, exitStatusOf, reportText } from "../../target/approvals-package/dist/verify.js";
import { ATTACKS, HONEST, randomTexts } from "../support/directed_texts.mjs";
import { changesOf } from "../support/json_changes.mjs";
import { PASTED, SMUGGLED } from "../support/pasted_texts.mjs";
import { PYTHON, root } from "../support/project.mjs";
import {
  ann,
  ask,
  ben,
  canonical,
  claimsOf,
  DEADLINE,
  decide,
  EDITABLE,
  end,
  LATE,
  NAMED_QUOTE,
  receiptOf,
  registry,
  shop,
  signed,
} from "../support/receipts.mjs";

const python = spawn(PYTHON, ["tests/support/callers/receipt_checker.py"], {
  cwd: root,
  env: { ...process.env, PYTHONPATH: "apps/python/src" },
  stdio: ["pipe", "pipe", "inherit"],
});
const answers = createInterface({ input: python.stdout })[Symbol.asyncIterator]();
after(() => python.stdin.end());

/** Resolves with the Python checker's result, as in `cases.json`. It answers in the order of the calls. */
async function secondCheck(file, fingerprint) {
  python.stdin.write(`${JSON.stringify([Buffer.from(file).toString("base64"), fingerprint])}\n`);
  const { value } = await answers.next();
  return JSON.parse(value ?? assert.fail(`the Python checker has crashed on ${file}`));
}

const vector = (file) => fs.readFileSync(new URL(`../vectors/receipts/${file}`, import.meta.url));

/** Returns the verdict of both checkers, whose warnings and exit status must agree too. Our report must have a text, whatever was signed. */
async function agreed(file, fingerprint = registry.fingerprint) {
  const report = await checkFile(new Blob([file]), { key: fingerprint });
  const verdict = report.approval?.outcome ?? "invalid";
  const second = await secondCheck(file, fingerprint);
  assert.deepEqual(
    [second.verdict, second.warnings, second.exit],
    [verdict, report.approval?.warnings, exitStatusOf(report)],
    `${reportText(report)}\n${file}`,
  );
  return verdict;
}

/** Returns the different verdicts on some files, sorted. */
async function verdictsOn(files) {
  return [...new Set(await Promise.all(files.map((file) => agreed(file))))].sort();
}

const nested = (levels) => (levels === 0 ? 1 : [nested(levels - 1)]);
const TIMES = [
  ...[DEADLINE, LATE, "1970-01-01T00:00:00.000Z", "1969-12-31T23:59:59.999Z", "9999-12-31T23:59:59.999Z"],
  ...[
    "+010000-01-01T00:00:00.000Z",
    "2026-11-02T24:00:00.000Z",
    "2016-12-31T23:59:60.000Z",
    "2026-02-29T00:00:00.000Z",
  ],
  ...["2026-11-03T09:00:00.000+00:00", "2026-11-03t09:00:00.000Z"],
];
const WORDS = [
  ["approve", "reject"],
  ["approved", "edited", "rejected", "withdrawn", "expired"],
  ["request", "decision", "outcome"],
];

/** Values at the limits that the page gives for a field like this one. */
function edgesOf(value) {
  if (typeof value === "number") return [0, -1, 1.5, 7, 26_214_400, 26_214_401, 1e20, "1"];
  if (typeof value !== "string") return [nested(45), nested(46), nested(47), { ["__proto__"]: {} }, { "\ud800": {} }];
  if (/^\d{4}-.*Z$/.test(value)) return TIMES.flatMap((time) => [time, time.replace(/\.\d+/, "")]);
  if (/^(user|agent):/.test(value))
    return [
      ben.by,
      shop.by,
      ann.address,
      "user:",
      "user:\n",
      "agent:",
      "agent:-",
      "agent:a\n",
      "group:a",
      ...["", "a"].map((end) => `user:${"é".repeat(128)}${end}`),
    ];
  // The next character differs only in the spare bits of base64url.
  const respelt = value.replace(/.$/, (last) => String.fromCharCode(last.charCodeAt(0) + 1));
  const long = [128, 129, 255, 256].map((length) => "\u{1F600}".repeat(length));
  return (
    WORDS.find((words) => words.includes(value)) ?? [
      respelt,
      `${value}=`,
      `${value}\n`,
      value.toUpperCase(),
      "\u009f",
      "\ud800",
      "\uffff",
      ...long,
    ]
  );
}

test("both checkers give each recorded file its recorded verdict", async () => {
  for (const { file, fingerprint, verdict, problem } of JSON.parse(vector("cases.json"))) {
    assert.equal(await agreed(vector(file), fingerprint), verdict, file);
    assert.equal((await secondCheck(vector(file), fingerprint)).problem, problem, file);
  }
});

test("both refuse every change of a field that nobody signs", async () => {
  // A timestamp would hide a check that is missing.
  const undated = { ...JSON.parse(vector("rotation.json")), timestamp: null };
  const dated = JSON.parse(vector("edit.json"));
  const timestamps = [...changesOf(dated.timestamp, edgesOf)].filter((timestamp) => timestamp !== null);
  const changed = [...changesOf(undated), ...timestamps.map((timestamp) => ({ ...dated, timestamp }))];
  assert.deepEqual(await verdictsOn(changed.map(canonical)), ["invalid"]);
});

test("both agree on every change of the states that a Registry signs", async () => {
  const { request, decisions, outcome, timestamp } = JSON.parse(vector("retired-signer.json"));
  const changed = Array.from(changesOf(timestamp.states, edgesOf), (states) =>
    registry.receipt({ request, decisions, outcome }, { states, time: timestamp.time }),
  );
  assert.deepEqual(await verdictsOn(changed), ["approved", "invalid"]);
});

test("both agree on every change of a payload that its author signs", async () => {
  const changed = (signer, { payload }) => Array.from(changesOf(payload, edgesOf), (other) => signed(signer, other));
  const request = ask({ editable: EDITABLE, files: [NAMED_QUOTE] });
  const requests = changed(shop, request).map((other) => end(other, "approved", [decide(ann, other)]));
  assert.deepEqual(await verdictsOn(requests.map((statements) => registry.receipt(statements))), [
    "approved",
    "invalid",
  ]);

  const two = ask({ need: 2 });
  for (const [outcome, asked, decisions, ending] of [
    ["approved", two, [decide(ann, two), decide(ben, two)]],
    ["edited", request, [decide(ann, request, { edit: { euros: 250 } })]],
    ["rejected", request, [decide(ann, request, { verdict: "reject", note: "No" })]],
    ["withdrawn", request, []],
    ["expired", request, [], { at: LATE }],
  ]) {
    const honest = end(asked, outcome, decisions, ending);
    const lies = [
      ...(decisions.length === 0 ? [] : changed(ann, decisions[0])).map((other) =>
        end(asked, outcome, decisions.with(0, other)),
      ),
      ...changed(shop, honest.outcome).map((other) => ({ ...honest, outcome: other })),
    ];
    assert.deepEqual(
      await verdictsOn(lies.map((statements) => registry.receipt(statements))),
      [outcome, "invalid"].sort(),
    );
  }
});

test("both agree on every change of a card that the Registry signs", async () => {
  for (const signer of [ann, registry.program("audit")]) {
    const signers = Array.from(changesOf(claimsOf(signer), edgesOf), (claims) => registry.reissue(signer, claims));
    const receipts = signers.map((other) => receiptOf({ to: [signer.by] }, "approved", [other]));
    assert.deepEqual(await verdictsOn(receipts), ["approved", "invalid"]);
  }
});

test("both agree on the largest statement and file, and on what may surround a receipt", async () => {
  const room = 32_768 - canonical(ask({ text: "" })).length;
  const withText = (bytes) => receiptOf({ text: "x".repeat(bytes) }, "approved", [ann]);
  const honest = withText(1);
  assert.deepEqual(await verdictsOn([withText(room), honest.padStart(131_072), honest.padEnd(131_072, "\r")]), [
    "approved",
  ]);
  const surrounded = ["\f", "\v", "\0", "\u00a0", "\u2028"].flatMap((blank) => [blank + honest, honest + blank]);
  assert.deepEqual(await verdictsOn([withText(room + 1), honest.padEnd(131_073), ...surrounded]), ["invalid"]);
});

test("both warn of the same texts, keys and names of files", async () => {
  const odd = [
    ..."aA1 .:\n\r\t\xa0\x85\u0301\u0430\u017f\u05f3\u0628\u0915\u0e01\u2009\u200b\u200c\u200d\ufe0f\u{1f600}",
    "con",
    ".pdf",
    ".js",
  ];
  const texts = [
    ...ATTACKS,
    ...HONEST.filter((_, index) => index % 13 === 0),
    // Libraries can differ on a bracket after an isolate, an accent after a bracket, and too many open brackets.
    "\u05d0 Ann \u20685\u2069 (10)",
    "\u0627 \u202a1 2\u202c [a]\u0301-!",
    `\u05d0 Ann (pays\u200f) ${"(".repeat(64)}`,
    ...randomTexts([..."a11  .,-\n<>«@", "{1}", "]a}"], 100),
    ...randomTexts(odd, 150).map((text, index) => [...text].slice(0, 2 + (index % 8)).join("")),
    ...odd.flatMap((piece) => [9, 12].map((count) => piece.repeat(count))),
  ];
  const fieldsOf = (text) => ({ input: { [text]: 1 }, files: [{ ...NAMED_QUOTE, name: text }] });
  assert.deepEqual(await verdictsOn(texts.map((text) => receiptOf(fieldsOf(text), "withdrawn"))), ["withdrawn"]);
});

test("both forgive the harmless characters of pasted text in a request's text, and nowhere else", async () => {
  const isWarned = async (fields) => {
    const receipt = receiptOf(fields, "approved", [ann]);
    await agreed(receipt);
    return (await secondCheck(receipt, registry.fingerprint)).warnings.includes("hidden-text");
  };
  for (const [text] of PASTED)
    assert.deepEqual([await isWarned({ text }), await isWarned({ text, input: text })], [false, true], text);
  for (const text of SMUGGLED) assert.ok(await isWarned({ text }), text);
  const pieces = [..."aaaa  .1\n\xad\xad\u0301\u05d0\u200b\u200c\u200e\ufe0f葛\u{e0100}"];
  const texts = randomTexts(pieces, 100).map((text, index) => [...text].slice(0, 2 + (index % 5)).join(""));
  assert.deepEqual(await verdictsOn(texts.map((text) => receiptOf({ text }, "withdrawn"))), ["withdrawn"]);
});

test("both agree on which edits fit a schema", async () => {
  const schemas = [
    ...["integer", ["number", "null"], "boolean", "float", [[]]].map((type) => ({ type })),
    ...["minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems", "const", "title"].map((name) => ({
      [name]: 1,
    })),
    ...["minimum", "enum", "anyOf", "required", "properties", "items"].flatMap((name) =>
      [false, [1]].map((odd) => ({ [name]: odd })),
    ),
    { anyOf: [true, { pattern: "." }] },
    { anyOf: [{ type: "string" }, { items: { const: 2 } }] },
    { required: ["a"], properties: { a: { const: 1 } }, additionalProperties: false },
  ];
  const values = [null, true, 1, 0.5, 1e21, "", "\u{1f600}", [1, 2], {}, { a: 1 }, { a: 1, b: 1 }];
  const receipts = schemas.flatMap((schema) =>
    values.map((euros) => receiptOf({ editable: { euros: schema } }, "edited", [ann, { edit: { euros } }])),
  );
  assert.deepEqual(await verdictsOn(receipts), ["edited", "invalid"]);
});

test("both refuse an edit that would take too long to check", async () => {
  // With the objects and lists around them, both sides have 500 values.
  const editable = { euros: { items: { enum: Array(496).fill(1) } } };
  const withItems = (count) => receiptOf({ editable }, "edited", [ann, { edit: { euros: Array(count).fill(1) } }]);
  assert.deepEqual([await agreed(withItems(498)), await agreed(withItems(499))], ["edited", "invalid"]);
});
