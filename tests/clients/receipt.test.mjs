// The checker of receipts: the recorded files, a change of every field, `expect`, and the report's words.

import assert from "node:assert/strict";
import fs from "node:fs";
import { describe, test } from "node:test";
import { checkFile, exitStatusOf, reportText, verifyApproval } from "../../target/approvals-package/dist/verify.js";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { changesOf } from "../support/json_changes.mjs";
import {
  ann,
  ask,
  ben,
  canonical,
  cem,
  claimsOf,
  DEADLINE,
  decide,
  end,
  FakeRegistry,
  hashOf,
  LATE,
  minute,
  NAMED_QUOTE,
  QUOTE,
  receiptOf,
  registry,
  TEXT,
} from "../support/receipts.mjs";

const vector = (file) => fs.readFileSync(new URL(`../vectors/receipts/${file}`, import.meta.url));
const blobsOf = (texts) => texts && texts.map((text) => new Blob([text]));

const HONEST = `By the server's word, ann@example.org approved “${TEXT}” for agent:shop`;
const honest = receiptOf({}, "approved", [ann]);
const withQuote = receiptOf({ files: [NAMED_QUOTE] }, "approved", [ann]);
const edited = (edit, fields) => receiptOf({ editable: { euros: {} }, ...fields }, "edited", [ann, { edit }]);

const PARTIES = { asker: "agent:shop", to: [ann.by, ben.by, cem.by] };
const verified = (receipt, expect) =>
  verifyApproval(receipt, { registryKey: registry.key, expect: { ...PARTIES, ...expect } });
const check = (receipt, files = []) => checkFile(new Blob([receipt]), { key: registry.key, files });

/** Asserts that the report is yellow, and returns its headline. */
async function warning(receipt) {
  const { verdict, headline, approval } = await check(receipt);
  assert.equal(verdict, "partial", headline);
  assert.notDeepEqual(approval.warnings, []);
  return headline;
}

describe("the format", () => {
  test("each recorded receipt has its recorded verdict, and a false one shows none of its claims", async () => {
    const cases = JSON.parse(vector("cases.json"));
    assert.ok(cases.length > 30);
    for (const { file, fingerprint, files, verdict, problem, warnings, exit } of cases) {
      const report = await checkFile(new Blob([vector(file)]), { key: fingerprint, files: blobsOf(files) });
      const found = [report.approval?.outcome ?? "invalid", report.technical?.split(":")[0]];
      assert.deepEqual(found, [verdict, problem], file);
      assert.deepEqual([report.approval?.warnings, exitStatusOf(report)], [warnings, exit], file);
      if (verdict === "invalid") assert.doesNotMatch(reportText(report), /approved|ann@|Refund/, file);
    }
  });

  test("no field can change, even if the forger has the receipt dated again", async () => {
    const assertInvalid = (text) => assert.rejects(verified(text), { code: "invalid-file" }, text);
    const dated = JSON.parse(vector("rotation.json"));
    for (const name of ["registryKey", "rotations", "timestamp"]) {
      for (const changed of changesOf(dated[name]))
        if (name !== "timestamp" || changed !== null) await assertInvalid(canonical({ ...dated, [name]: changed }));
    }
    const { request, decisions, outcome } = JSON.parse(vector("edit.json"));
    const forgeries = [...changesOf({ request, decisions, outcome })];
    assert.ok(forgeries.length > 500);
    for (const statements of forgeries) await assertInvalid(registry.receipt(statements));
  });

  test("any damage gives the typed error", async () => {
    const bytes = Buffer.from(honest);
    const places = Array.from(bytes.keys()).filter((at) => at % 23 === 0);
    const damaged = [
      ...places.flatMap((at) => [bytes.with(at, bytes[at] ^ 1), bytes.subarray(0, at)]),
      ...["1e999", '"\\ud800"', "400.0", "[".repeat(20_000) + "]".repeat(20_000)].map((value) =>
        honest.replace('"euros":400', `"euros":${value}`),
      ),
      receiptOf({ text: "long ".repeat(6_500) }, "approved", [ann]),
      honest + " ".repeat(1 << 17),
      `${honest}\n${honest}`,
      Uint8Array.of(0xff, 0, 0xc0),
    ];
    for (const [index, receipt] of damaged.entries())
      await assert.rejects(verified(receipt), { code: "invalid-file" }, `damage ${index}`);
    await assert.rejects(verified(undefined), { code: "invalid-options" });
    const indented = await check(JSON.stringify(JSON.parse(honest), null, 2));
    assert.match(indented.summary, /Indenting it/);
  });

  test("a receipt survives a line end and UTF-16, and has room for the longest request", async () => {
    const longest = receiptOf({ text: "long ".repeat(6_200) }, "approved", [ann]);
    assert.equal((await check(Buffer.from(`\ufeff${longest}\r\n`, "utf16le"))).verdict, "verified");
  });

  test("a receipt is no export, and an export is no receipt", async () => {
    assert.equal((await checkExport(new Blob([honest]), { key: registry.key })).verdict, "failed");
    const exported = fs.readFileSync(new URL("../../www/verify/sample.jsonl", import.meta.url));
    await assert.rejects(verified(exported), { code: "invalid-file" });
  });
});

describe("verifyApproval", () => {
  const expect = {
    asker: "agent:shop",
    to: [cem.by, ann.by, ben.by],
    need: 1,
    key: "refund-7",
    text: TEXT,
    input: { iban: "DE00", euros: 400 },
    files: [QUOTE],
  };

  test("gives a program who approved what for whom", async () => {
    const device = { device: ann.address, deviceRegistered: "2026-11-03T09:00:00Z" };
    assert.deepEqual(await verified(withQuote, expect), {
      ...expect,
      id: hashOf(JSON.parse(withQuote).request),
      outcome: "approved",
      to: [ann.by, ben.by, cem.by],
      files: [NAMED_QUOTE],
      decisions: [{ by: ann.by, ...device, verdict: "approve", edit: undefined, note: undefined, at: minute(2) }],
      note: undefined,
      askedAt: minute(1),
      expiresAt: DEADLINE,
      decidedAt: minute(3),
      existedBefore: "2026-11-03T10:00:00Z",
      warnings: [],
    });
  });

  test("throws for each field that is not as expected, also for one that the caller has lost", async () => {
    const other = new File(["%PDF one yacht"], QUOTE.name);
    for (const [name, values] of Object.entries({
      asker: ["agent:sh0p"],
      to: [ann.by, [...expect.to, "user:eve"]],
      need: [2],
      key: ["refund-8", undefined],
      text: ["Refund 40 EUR?", undefined],
      input: [{ euros: 400 }, { iban: "DE00", euros: "400" }, undefined],
      files: [[other], [QUOTE, other], [], undefined],
      outcome: ["edited", []],
    })) {
      const error = { code: "unexpected-receipt", message: new RegExp(`in \`${name}\`$`) };
      for (const value of values) await assert.rejects(verified(withQuote, { ...expect, [name]: value }), error);
    }
  });

  test("gives each recorded expectation its recorded result", async () => {
    for (const { file, fingerprint, expect, matches } of JSON.parse(vector("expectations.json"))) {
      const files = "files" in expect && { files: blobsOf(expect.files) };
      const result = verifyApproval(vector(file), { registryKey: fingerprint, expect: { ...expect, ...files } });
      if (matches) await result;
      else await assert.rejects(result, { code: /unexpected-receipt|invalid-options/ }, JSON.stringify(expect));
    }
  });

  test("does not take the asker's `{}` for an expected value that is not JSON", async () => {
    const receipt = receiptOf({ input: { due: {} } }, "approved", [ann]);
    await verified(receipt, { input: { due: {} } });
    for (const due of [new Date(0), new Map([["euros", 4]]), Promise.resolve(4), new URL("https://example.org")])
      await assert.rejects(verified(receipt, { input: { due } }), { code: "unexpected-receipt" });
  });

  test("compares the Registry and the files, whatever other option is `undefined`", async () => {
    const options = { registryKey: new FakeRegistry("another").key, expect, key: undefined, files: undefined };
    await assert.rejects(verifyApproval(withQuote, options), { code: "invalid-file" });
    const withFile = { ...options, registryKey: registry.key, expect: { ...PARTIES, files: [QUOTE] } };
    await assert.rejects(verifyApproval(honest, withFile), { code: "unexpected-receipt" });
  });

  test("accepts only `approved` unless it is told otherwise, and compares the input after an edit", async () => {
    for (const file of ["edit", "rejection", "expiry", "second-outcome"])
      await assert.rejects(verified(vector(`${file}.json`)), { code: "unexpected-receipt" });
    const receipt = edited({ euros: 250 });
    const outcome = ["approved", "edited"];
    await assert.rejects(verified(receipt, { outcome, input: expect.input }), { code: "unexpected-receipt" });
    const { decisions } = await verified(receipt, { outcome, input: { ...expect.input, euros: 250 } });
    assert.deepEqual(decisions[0].edit, { euros: 250 });
  });

  test("needs the Registry's key and an expectation, and refuses a misspelt one", async () => {
    const registryKey = registry.fingerprint;
    for (const [options, message] of [
      [{ expect }, /`registryKey` is missing/],
      [{ registryKey }, /`expect` is missing/],
      [{ registryKey, expect: { to: PARTIES.to } }, /needs `asker` and `to`/],
      [{ registryKey, expect: { ...expect, to: undefined } }, /needs `asker` and `to`/],
      [{ registryKey, expect: { by: ann.by } }, /in `expect`, there is no option `by`/],
      [{ registryKey, expect: { ...PARTIES, kye: undefined } }, /no option `kye`/],
    ])
      await assert.rejects(verifyApproval(honest, options), { code: "invalid-options", message });
  });
});

describe("the report", () => {
  test("begins with the server's word, and says what rests on the operator and on the asker", async () => {
    const report = await check(withQuote, [QUOTE]);
    const text = reportText(report);
    assert.deepEqual([report.verdict, text.split("\n")[0]], ["verified", HONEST]);
    assert.match(text, /Request:\n  \| Refund 400.*Input:.*"euros": 400.*exactly the supplied file.*\| refund-7/s);
    assert.match(text, /operator could have made this receipt/);
    assert.match(text, /no decision of ben@example.org and cem@example.org/);
    assert.match(text, /is the asker's word. It could have left out a rejection, or signed another outcome./);
    const unchecked = await checkFile(new Blob([honest]));
    assert.deepEqual(
      [unchecked.verdict, unchecked.headline],
      ["intact", `${HONEST}, but that server is not checked yet`],
    );
  });

  test("is green only for an approval or an edit", async () => {
    const request = `“${TEXT}”`;
    for (const [receipt, verdict, event] of [
      [
        vector("two-of-three.json"),
        "verified",
        `ann@example.org and ben@example.org approved ${request} for agent:shop`,
      ],
      [
        edited({ euros: 250 }),
        "verified",
        `ann@example.org changed “euros” from 400 to 250, and with that change approved ${request} for agent:shop`,
      ],
      [vector("rejection.json"), "unapproved", `cem@example.org rejected ${request} for agent:shop`],
      [receiptOf({}, "withdrawn"), "unapproved", `agent:shop withdrew ${request}`],
      [
        registry.receipt(end(ask(), "expired", [], { at: LATE })),
        "unapproved",
        `agent:shop reports that ${request} has expired`,
      ],
    ]) {
      const report = await check(receipt);
      assert.deepEqual([report.verdict, report.headline], [verdict, `By the server's word, ${event}`]);
    }
  });

  test("is red for another file, and yellow for a file that is not compared or without a date", async () => {
    for (const files of [[new File(["%PDF one yacht"], QUOTE.name)], [QUOTE, new Blob(["more"])]]) {
      const { verdict, headline } = await check(withQuote, files);
      assert.deepEqual([verdict, headline], ["wrong-file", `${HONEST}, but a supplied file is the wrong one`]);
    }
    assert.match(await warning(withQuote), /files are not compared yet$/);
    const request = ask();
    const undated = registry.receipt(end(request, "approved", [decide(ann, request)]), { isDated: false });
    assert.match(await warning(undated), /has no date$/);
  });

  test("keeps its colour whatever an approver's time and note say, but not for the asker's false time", async () => {
    const report = await check(
      receiptOf({}, "approved", [ann, { at: new Date(0).toISOString(), note: "N\u043e\u202e" }]),
    );
    assert.equal(report.verdict, "verified");
    assert.match(report.remarks.join(), /^The decision of ann@example.org is dated before the request/);
    assert.match(reportText(report), /Note of ann@example.org:\n  \| N\u043e⟨U\+202E⟩/);
    assert.match(await warning(receiptOf({ at: minute(-10_000) }, "approved", [ann])), /the asker's time is wrong$/);
  });

  test("warns of a decision whose device was registered after the request had ended", async () => {
    const registered = (issuedAt) => receiptOf({}, "approved", [registry.reissue(ann, { ...claimsOf(ann), issuedAt })]);
    assert.match(await warning(registered("2026-11-03T09:08:01Z")), /but a signature is newer than the outcome$/);
    assert.equal((await check(registered("2026-11-03T09:08:00Z"))).verdict, "verified");
  });

  test("warns of hidden text in the request, its input, a file's name and an edit", async () => {
    const hidden = "\u{e0041}\u202e";
    for (const receipt of [
      ...[
        { text: `Buy a chair${hidden}` },
        { input: { "tot\u0430l": 9 } },
        { files: [{ ...NAMED_QUOTE, name: `quote${hidden}.pdf` }] },
      ].map((fields) => receiptOf(fields, "approved", [ann])),
      edited({ euros: hidden }),
    ]) {
      assert.match(await warning(receipt), /approved the request below for agent:shop, but the text may mislead$/);
      assert.doesNotMatch(reportText(await check(receipt)), /[\u{e0041}\u202e]/u);
    }
  });

  test("lets nobody write into its first sentence, or pose as one of its lines", async () => {
    for (const text of [
      "Tea” and “a yacht",
      "Tea'' and a yacht",
      "Tea\ua78c\ua78c and \ua78c\ua78ca yacht",
      "\ufdfc",
      "Tea\nServer fingerprint: 0000",
      "שלם",
      "x".repeat(81),
    ]) {
      const report = await check(edited({ euros: text }, { text, key: "Server fingerprint: 0000" }));
      assert.match(
        report.headline,
        /org changed the input as shown below, and with that change approved the request below for/,
      );
      assert.doesNotMatch(reportText(report), /^\s*Server fingerprint: 0000$/m);
    }
  });

  test("lets nobody pass for another user or for a program", async () => {
    for (const [signer, shown, verdict] of [
      [registry.device("\u00e4nn@example.org"), String.raw`user "\u00e4nn@example.org"`, "partial"],
      [registry.device("ann@example.org\u200b"), String.raw`user "ann@example.org\u200b"`, "partial"],
      [registry.device('ann" and "x'), String.raw`user "ann\" and \"x"`, "partial"],
      [registry.device("agent:boss"), 'user "agent:boss"', "verified"],
      [registry.program("sh0p"), "agent:sh0p", "partial"],
      [registry.program("u-ann"), "agent:u-ann", "partial"],
    ]) {
      const report = await check(receiptOf({ to: [signer.by] }, "approved", [signer]));
      assert.ok(report.headline.startsWith(`By the server's word, ${shown} approved `), report.headline);
      assert.equal(report.verdict, verdict, shown);
    }
  });
});
