// Writes receipts/ again: `node tests/vectors/record_receipts.mjs`. Each verdict is written here by hand, and comes from no checker.
// Add cases, but do not change one: receipts that were issued must stay valid.

import fs from "node:fs";
import {
  ann,
  ask,
  ben,
  cem,
  claimsOf,
  DEADLINE,
  decide,
  EDITABLE,
  end,
  eve,
  FakeRegistry,
  LATE,
  minute,
  NAMED_QUOTE,
  principalOf,
  QUOTE,
  receiptOf,
  registry,
  shop,
  TEXT,
  withMixedOrderKey,
  withMixedOrderR,
  withSmallOrderR,
} from "../support/receipts.mjs";

const folder = new URL("receipts/", import.meta.url);
const cases = [];

const EXITS = { approved: 0, invalid: 1, rejected: 6, withdrawn: 6, expired: 6, edited: 7 };
const quote = await QUOTE.text();

/** Unless `result` says otherwise, the reader trusts `registry`, and has the file that the request names. */
function record(name, about, text, result) {
  fs.writeFileSync(new URL(`${name}.json`, folder), text);
  const given = { fingerprint: registry.fingerprint, files: text.includes(NAMED_QUOTE.sha256) ? [quote] : [] };
  cases.push({ file: `${name}.json`, about, ...given, exit: EXITS[result.verdict], ...result });
}
const valid = (verdict, name, about, text, result) => record(name, about, text, { verdict, warnings: [], ...result });
const invalid = (problem, name, about, text, { fingerprint } = registry) =>
  record(name, about, text, { verdict: "invalid", problem, fingerprint, files: [] });
const warns = (...warnings) => ({ warnings, exit: 5 });
const ended = (...outcome) => registry.receipt(end(...outcome));

const phone = registry.device("ann@example.org", "phone");
const one = ask({ editable: EDITABLE, files: [NAMED_QUOTE] });
const yes = decide(ann, one);
const edit = decide(ann, one, { edit: { euros: 250 } });
const two = ask({ need: 2 });
const both = [decide(ann, two), decide(ben, two)];
const honest = ended(one, "approved", [yes]);

/** Ann registered before the Registry rotated its key twice, and Ben afterwards. */
function afterRotation(options) {
  const rotated = new FakeRegistry().rotate().rotate(options);
  return rotated.receipt(end(two, "approved", [both[0], decide(rotated.device("ben@example.org"), two)]));
}

// Honest receipts.
valid("approved", "one-approval", "Ann approves.", honest);
valid("approved", "two-of-three", "Ann and Ben approve.", ended(two, "approved", both));
valid("edited", "edit", "Ann lowers the amount.", ended(one, "edited", [edit]));
valid(
  "rejected",
  "rejection",
  "Cem rejects.",
  receiptOf({}, "rejected", [cem, { verdict: "reject", note: "Too much" }]),
);
valid("expired", "expiry", "Nobody decides.", ended(one, "expired", [], { at: LATE }));
const hard = { "\u{1F600}": 1e20, "\uFB33": 1e21, a: 1e-7, é: 0.1 + 0.2, 10: "\u2028\x7f", 9: null };
valid(
  "approved",
  "hard-json",
  "Numbers and keys that test RFC 8785.",
  receiptOf({ input: hard }, "approved", [ann]),
  warns("hidden-text", "look-alike"),
);
const [astral, high] = ["\u{1F600}", "\uFB33"].map((user) => registry.device(user));
valid(
  "approved",
  "utf-16-order",
  "`to` is sorted by UTF-16, not by code points.",
  receiptOf({ to: [astral.by, high.by] }, "approved", [high]),
  warns("names"),
);
const audit = registry.program("audit");
valid("approved", "program", "A program approves.", receiptOf({ to: [audit.by] }, "approved", [audit]));
valid(
  "approved",
  "at-the-deadline",
  "Decision and outcome are dated at the deadline.",
  ended(one, "approved", [decide(ann, one, { at: DEADLINE })], { at: DEADLINE }),
);
valid("approved", "rotation", "The Registry has rotated its key twice.", afterRotation());
valid(
  "approved",
  "undated",
  "The Registry gave no timestamp.",
  registry.receipt(end(one, "approved", [yes]), { isDated: false }),
  warns("undated"),
);

// Odd receipts, on which libraries and languages differ.
valid(
  "approved",
  "mixed-order-key",
  "Ann's key has mixed order, so `k` must be reduced.",
  receiptOf({}, "approved", [withMixedOrderKey(ann)]),
);
const proto = (value) => ({ ["__proto__"]: value });
valid(
  "edited",
  "proto-key",
  "`__proto__` is a key like any other.",
  receiptOf({ input: proto(1), editable: proto({}) }, "edited", [ann, { edit: proto({ euros: 4 }) }]),
);
valid(
  "approved",
  "blanks-around",
  "Many blanks come before the receipt, and some after it.",
  `${" \t\r\n".repeat(1_100)}${honest} \r\n`,
);

// Lies that no checker of one receipt can find.
valid(
  "approved",
  "signed-again",
  "Ann's phone has signed the decision in one-approval.json again.",
  registry.receipt({ ...end(one, "approved", [yes]), decisions: [decide(phone, one)] }),
);
valid(
  "withdrawn",
  "second-outcome",
  "A second outcome of the request in one-approval.json.",
  ended(one, "withdrawn", []),
);
valid(
  "approved",
  "friend",
  "The same key again, with a friend as the addressee.",
  receiptOf({ to: [eve.by] }, "approved", [eve]),
);
valid(
  "approved",
  "text-differs",
  "The text says 40, and the input 400.",
  receiptOf({ text: "Refund 40 EUR?" }, "approved", [ann]),
);
valid(
  "approved",
  "rejection-left-out",
  "Cem had rejected first, and the asker left that out.",
  ended(two, "approved", both, { at: minute(4) }),
);

// Times that do not fit. Only the asker's can change a result.
const MONTH = 30 * 24 * 60;
valid(
  "approved",
  "early-decision",
  "Ann's clock is a month slow.",
  receiptOf({}, "approved", [ann, { at: minute(-MONTH) }]),
);
valid(
  "rejected",
  "late-rejection",
  "Ann's clock is a month fast.",
  receiptOf({}, "rejected", [ann, { verdict: "reject", at: minute(MONTH) }]),
);
invalid(
  "outcome",
  "early-outcome",
  "The outcome is a month older than its request.",
  ended(one, "approved", [yes], { at: minute(-MONTH) }),
);
valid(
  "approved",
  "early-request",
  "The request is older than the asker's card.",
  receiptOf({ at: minute(-6) }, "approved", [ann]),
  warns("asker-time"),
);
valid(
  "expired",
  "future-outcome",
  "The outcome is newer than the timestamp.",
  ended(one, "expired", [], { at: minute(66) }),
  { warnings: ["asker-time"] },
);
valid(
  "expired",
  "clock-skew",
  "Both of the asker's times are five minutes off.",
  ended(ask({ at: minute(-5) }), "expired", [], { at: minute(65) }),
);
const newer = registry.reissue(ann, { ...claimsOf(ann), issuedAt: "2026-11-03T09:08:01Z" });
valid(
  "approved",
  "late-signer",
  "Ann's card is newer than the outcome.",
  receiptOf({}, "approved", [newer]),
  warns("late-signer"),
);

// Edits that no honest asker counts.
for (const [name, about, request, euros] of [
  ["edit-outside-schema", "The edit is above its maximum.", one, 900],
  ["edit-without-change", "The edit has the old value.", one, 400],
  [
    "edit-unknown-keyword",
    "The edit's schema has an unknown keyword.",
    ask({ editable: { euros: { multipleOf: 1 } } }),
    4,
  ],
])
  invalid("edit", name, about, ended(request, "edited", [decide(ann, request, { edit: { euros } })]));

// Names, texts and files that can mislead.
for (const [name, about, signer, result] of [
  [
    "cyrillic-id",
    "The approver's id has a Cyrillic letter.",
    registry.device("\u0430nn@example.org"),
    warns("look-alike", "names"),
  ],
  ["similar-names", "sh0p approves for shop.", registry.program("sh0p"), warns("names")],
])
  valid("approved", name, about, receiptOf({ to: [signer.by] }, "approved", [signer]), result);
for (const [name, about, fields, result] of [
  [
    "honest-marks",
    "The text has an Arabic date in an isolate.",
    { text: "\u0641\u064a \u20685\u200f/3\u200f/2026\u2069" },
  ],
  ["swapping-mark", "A direction mark swaps two numbers.", { text: "Pay \u200f100 500" }, warns("hidden-text")],
  ["swapping-letter", "A Hebrew sign swaps two numbers.", { text: "Pay \u05f3 100 500" }, warns("swapped-numbers")],
  [
    "false-ending",
    "A program is named like a PDF.",
    { files: [{ ...NAMED_QUOTE, name: "quote.pdf.exe" }] },
    warns("file-name"),
  ],
  ["false-size", "The request gives its file another size.", { files: [{ ...NAMED_QUOTE, size: 1 }] }, warns("files")],
])
  valid("approved", name, about, receiptOf(fields, "approved", [ann]), result);
valid(
  "edited",
  "hidden-edit",
  "An edit has hidden text.",
  receiptOf({ editable: { iban: {} } }, "edited", [ann, { edit: { iban: "DE\u202e01" } }]),
  warns("hidden-text"),
);
valid("approved", "one-approval", "The reader lacks the file.", honest, { files: [], ...warns("files") });
valid("approved", "one-approval", "The reader has another file.", honest, {
  files: ["other"],
  warnings: ["files"],
  exit: 1,
});

// Forgeries.
invalid("malformed", "name-twice", "A key occurs twice.", honest.replace('"euros":400', '"euros":4,"euros":400'));
invalid("malformed", "need-zero", "No approval, and `need` is 0.", receiptOf({ need: 0 }, "approved"));
invalid("malformed", "need-true", "`need` is `true`.", receiptOf({ need: true }, "approved", [ann]));
invalid("malformed", "unsorted", "`to` is not sorted.", receiptOf({ to: [ben.by, ann.by] }, "approved", [ann]));
invalid(
  "malformed",
  "no-such-day",
  "The deadline is the 30th of February.",
  receiptOf({ expiresAt: "2027-02-30T00:00:00.000Z" }, "approved", [ann]),
);
invalid(
  "malformed",
  "spare-field",
  "A decision has a field of its own.",
  receiptOf({}, "approved", [ann, { unless: "it rains" }]),
);
invalid(
  "malformed",
  "editable-by-two",
  "An editable request needs two.",
  receiptOf({ need: 2, editable: EDITABLE }, "approved", [ann], [ben]),
);
const own = ask({}, ann);
invalid(
  "malformed",
  "asker-approves",
  "Ann asks, and her phone approves.",
  ended(own, "approved", [decide(phone, own)], {}, ann),
);
invalid("newer-format", "version-two", "The request has version 2.", receiptOf({ version: 2 }, "approved", [ann]));
const other = new FakeRegistry("another registry").rotate();
invalid("other-registry", "other-registry", "The reader expects another Registry.", honest, other);
invalid("rotation", "forged-rotation", "A new key vouches for itself.", afterRotation({ isForged: true }));
invalid(
  "card",
  "replayed",
  "Another Registry dates the same statements.",
  other.receipt(end(one, "approved", [yes])),
  other,
);
invalid("signature", "changed", "The amount was changed.", honest.replace('"euros":400', '"euros":4'));
const cheaper = { ...one, payload: { ...one.payload, input: { euros: 4 } } };
invalid(
  "signature",
  "changed-and-dated",
  "The amount was changed, and the receipt dated again.",
  ended(cheaper, "approved", [yes]),
);
const asMessage = decide(ann, one, {}, "application/vnd.sharness.signed-message+jws");
invalid(
  "signature",
  "other-typ",
  "A decision has the `typ` of a protocol message.",
  ended(one, "approved", [asMessage]),
);
invalid(
  "signature",
  "small-order-r",
  "A signature's `R` is the neutral point.",
  ended(one, "approved", [decide(withSmallOrderR(ann), one)]),
);
invalid(
  "signature",
  "mixed-order-r",
  "A signature passes only the equation with the cofactor.",
  receiptOf({}, "approved", [withMixedOrderR(ann)]),
);
// The last character of a signature has four spare bits.
const respelt = { ...yes, jws: yes.jws.replace(/.$/, (last) => String.fromCharCode(last.charCodeAt(0) + 1)) };
invalid(
  "signature",
  "spare-bits",
  "A signature has a second spelling in base64url.",
  ended(one, "approved", [respelt]),
);
invalid("signer", "stranger-as-ann", "A stranger approves as Ann.", receiptOf({}, "approved", [eve, { by: ann.by }]));
const impostor = registry.program(phone.address.slice("agent:".length), principalOf("ann@example.org"));
invalid(
  "signer",
  "program-as-ann",
  "A program has a device's name and Ann's `principalId`.",
  receiptOf({}, "approved", [impostor, { by: ann.by }]),
);
invalid(
  "signer",
  "user-and-device",
  "Ann approves as a user and as her device.",
  receiptOf({ need: 2, to: [ann.address, ann.by] }, "approved", [ann], [ann, { by: ann.address }]),
);
const lunch = decide(ben, ask({ need: 2, text: "Lunch?" }));
invalid("other-request", "other-text", "Ben approved another text.", ended(two, "approved", [both[0], lunch]));
invalid(
  "other-request",
  "other-outcome",
  "The outcome is of another request.",
  registry.receipt({ ...end(two, "withdrawn", []), request: one }),
);
invalid("other-asker", "approver-ends", "Ann writes the outcome.", ended(one, "approved", [yes], {}, ann));
invalid(
  "other-decisions",
  "unnamed-decision",
  "The outcome does not name the decision.",
  registry.receipt({ ...end(one, "approved", [yes]), decisions: [decide(ben, one)] }),
);
invalid("addressee", "stranger", "A stranger approves.", receiptOf({}, "approved", [eve]));
invalid("addressee", "asker-decides", "The asker approves.", receiptOf({}, "approved", [shop]));
invalid(
  "late",
  "late-decision",
  "The decision is dated after the deadline.",
  receiptOf({}, "approved", [ann, { at: LATE }]),
);
invalid(
  "edit",
  "fixed-key",
  "Ann edits a key that is not editable.",
  ended(one, "edited", [decide(ann, one, { edit: { iban: "XX" } })]),
);
invalid(
  "edit",
  "inherited-key",
  "Ann edits `constructor`, which every object of JavaScript inherits.",
  ended(one, "edited", [decide(ann, one, { edit: { constructor: 1 } })]),
);
invalid("outcome", "one-of-two", "One approval where two are needed.", ended(two, "approved", both.slice(1)));
invalid("outcome", "two-of-one", "Two approvals where one is needed.", receiptOf({}, "approved", [ann], [ben]));
invalid(
  "outcome",
  "two-devices",
  "Ann approves on two devices.",
  receiptOf({ need: 2 }, "approved", [ann], [phone, { at: minute(3) }]),
);
invalid(
  "outcome",
  "rejection-as-approval",
  "A rejection is called `approved`.",
  receiptOf({}, "approved", [ann, { verdict: "reject" }]),
);
invalid("outcome", "edit-as-approval", "An edit is called `approved`.", ended(one, "approved", [edit]));
invalid(
  "outcome",
  "withdrawal-with-decision",
  "A withdrawal names a decision.",
  ended(two, "withdrawn", both.slice(1)),
);
invalid(
  "outcome",
  "late-outcome",
  "The approval is dated after the deadline.",
  ended(one, "approved", [yes], { at: LATE }),
);
invalid(
  "outcome",
  "early-expiry",
  "The request expires at its deadline, not after it.",
  ended(one, "expired", [], { at: DEADLINE }),
);
invalid("timestamp", "changed-time", "The Registry's time was changed.", honest.replace("T10:00:00Z", "T09:30:00Z"));

// The signers' states. Ann's laptop is stolen, and the thief chooses what he asks the Registry.
const [shopId, annId, phoneId] = [shop, ann, phone].map((signer) => claimsOf(signer).agentId);
const [ACTIVE, SUSPENDED, UNKNOWN] = ["active", "suspended", "unknown"].map((state) => ({ since: null, state }));
const RETIRED = { since: "2026-11-03T09:30:00Z", state: "retired" };
const stated = (states, time = "2026-12-31T00:00:00Z") =>
  registry.receipt(end(one, "approved", [yes]), { states, time });
const active = { [shopId]: ACTIVE, [annId]: ACTIVE };
const INACTIVE = warns("inactive-signer");
const UNCHECKED = warns("unchecked-signer");
for (const [name, about, states, result] of [
  ["active-signers", "Both signers are active.", active],
  ["retired-bystander", "A device that has not signed is retired.", { ...active, [phoneId]: RETIRED }],
  ["retired-signer", "Ann's device is retired, later than its own time.", { ...active, [annId]: RETIRED }, INACTIVE],
  ["suspended-signer", "Ann is suspended.", { ...active, [annId]: SUSPENDED }, INACTIVE],
  ["unknown-asker", "The Registry does not list the asker.", { ...active, [shopId]: UNKNOWN }, INACTIVE],
  ["other-device-named", "Only Ann's other device has a state.", { [shopId]: ACTIVE, [phoneId]: ACTIVE }, UNCHECKED],
  ["no-states", "A timestamp without states, from a day when the Registry signs them.", undefined, UNCHECKED],
])
  valid("approved", name, about, stated(states), result);
valid("approved", "before-states", "The last second without states.", stated(undefined, "2026-12-30T23:59:59Z"));
const retired = stated({ ...active, [annId]: RETIRED });
invalid("timestamp", "removed-states", "The states were removed.", retired.replace(/"states":.*\}\},"time"/, '"time"'));
invalid("timestamp", "changed-state", "A retirement was moved.", retired.replace("T09:30:00Z", "T09:40:00Z"));
const timeless = stated({ [annId]: { ...RETIRED, since: null } });
invalid("malformed", "retired-without-time", "A retirement has no time.", timeless);

// A real deployment and real endpoints made this file, so it cannot be written again.
cases.push({
  file: "real-deployment.json",
  about: "A user approves on a real device.",
  fingerprint: "2043 2248 730E 077E F59C 41E6 5E45 9656",
  files: [],
  verdict: "approved",
  warnings: [],
  exit: 0,
});

fs.writeFileSync(new URL("cases.json", folder), `${JSON.stringify(cases, null, 2)}\n`);

const expectations = [];
function expecting(file, matches, ...changes) {
  const parties = { asker: shop.by, to: [cem.by, ann.by, ben.by] };
  for (const fields of changes)
    expectations.push({ file, fingerprint: registry.fingerprint, expect: { ...parties, ...fields }, matches });
}
const all = { need: 1, key: "refund-7", text: TEXT, input: one.payload.input, files: [quote], outcome: "approved" };
const lost = ["asker", "to", ...Object.keys(all)].flatMap((name) => [null, ""].map((value) => ({ [name]: value })));
expecting("one-approval.json", true, {}, all, { files: [quote, quote] });
expecting("one-approval.json", false, ...lost, { kye: null }, { to: ann.by }, { need: true }, { outcome: [] });
expecting("one-approval.json", false, { files: [] }, { files: [quote, "other"] }, { input: { euros: 400 } });
expecting("edit.json", true, { outcome: ["approved", "edited"], input: { ...all.input, euros: 250 } });
expecting("edit.json", false, {}, { outcome: "edited", input: all.input });
expecting("false-size.json", false, { files: [quote] });
expecting("undated.json", true, all);
const lines = expectations.map((expectation) => `  ${JSON.stringify(expectation)}`);
fs.writeFileSync(new URL("expectations.json", folder), `[\n${lines.join(",\n")}\n]\n`);
