// Writes threads/ again: `node tests/vectors/record_threads.mjs`. Each verdict is written here by hand, and comes from no checker.
// Add cases, but do not change one: files that were exported must stay valid.

import fs from "node:fs";
import { ann, ask, ben, eve, FakeRegistry, minute, principalOf, registry } from "../support/receipts.mjs";
import { dated, FakeThread, minuteMs, part, recordOf } from "../support/thread_files.mjs";

const folder = new URL("threads/", import.meta.url);
const cases = [];

function record(name, about, text, result) {
  fs.writeFileSync(new URL(`${name}.jsonl`, folder), text);
  cases.push({ file: `${name}.jsonl`, about, fingerprint: registry.fingerprint, ...result });
}
const valid = (name, about, text, ...warnings) => record(name, about, text, { warnings, exit: warnings[0] ? 5 : 0 });
const invalid = (problem, name, about, text, result) => record(name, about, text, { problem, exit: 1, ...result });

const [deal, other] = [new FakeThread(), new FakeThread("deal-18")];
const phone = registry.device("ben@example.org", "phone");
const three = deal.say(ben, "Will you sell for 3 million?");
const five = deal.say(phone, "Sorry, a typo: 5 million?", [three]);
const yes = deal.say(ann, "Yes, I accept.", [three, five], { replyTo: five.hash });
const all = [three, five, yes];
const honest = deal.file(all);
const byAnn = deal.confirm(ann, all);
const withBens = (fields, messages = all) => deal.file(all, [byAnn, deal.confirm(ben, messages, fields)]);
const ending = (fields, had = [three, five]) => deal.file([three, five, deal.say(ann, "Yes.", had, fields)]);

// Green.
valid("complete", "Ben asks on two devices, and Ann accepts.", honest);
valid(
  "at-the-limits",
  "Ben confirms five minutes early, and has had the thread from its first moment.",
  withBens({ at: minuteMs(55), since: minuteMs(1) }),
);
const rotated = new FakeRegistry().rotate();
const notary = rotated.program("notary");
const witnessed = new FakeThread(null, [ann, notary]);
valid(
  "rotation",
  "A program is a member, and has its card from the Registry's second key.",
  witnessed.file([witnessed.say(notary, "Noted.")], undefined, {}, rotated),
);

// Yellow.
valid(
  "silent",
  "Ben does not confirm, but his device has certified Ann's answer.",
  deal.file(all, [byAnn, recordOf(ann, yes.content, ben)]),
  "unconfirmed",
);
valid("countersigned", "Ben's device has only certified Ann's confirmation.", deal.file(all, [byAnn]), "unconfirmed");
valid(
  "differing",
  "Ben confirms one more message.",
  withBens({}, [...all, deal.say(ben, "I cancel.", all)]),
  "differing",
);
valid("old", "Ben's confirmation is too old by a millisecond.", withBens({ at: minuteMs(55) - 1 }), "stale");
valid("early", "Ben's confirmation is dated after the file.", withBens({ at: minuteMs(66) }), "stale");
valid("new-device", "Ben's device got the first message from Ann.", withBens({ since: minuteMs(1) + 1 }), "since");
valid("crossed", "Ann answers before Ben's correction arrives.", ending({ at: minute(3) }, [three]), "crossed");
valid(
  "withheld",
  "Ben's correction names a question that Ann got only after her answer.",
  ending({ had: 1 }),
  "crossed",
);
valid(
  "false-count",
  "Ann counts a message that her parents do not lead to.",
  ending({ had: 2, at: minute(3) }, [three]),
  "crossed",
);
valid(
  "backdated",
  "Ben dates a later message before all others.",
  deal.file([deal.say(ben, "Not binding.", [], { at: minute(0) }), ...all]),
  "crossed",
);
valid("left-out", "Ben's correction is left out, and both confirm that.", deal.file([three, yes]), "lacking");
valid(
  "false-reply",
  "Ann answers a message that nobody has.",
  ending({ replyTo: other.say(ben, "?").hash }),
  "lacking",
);
valid("had-more", "Ann had more messages than stand above hers.", ending({ had: 3 }), "lacking");
valid("mixed-message", "Ann also saw a plain post.", ending({ mixed: true }), "mixed");
valid("mixed-confirmation", "Ben's thread also shows plain posts.", withBens({ mixed: true }), "mixed");
valid("retired", "Ben got the correction after his phone was retired.", withBens({ retired: [five.hash] }), "retired");
valid("postdated", "Ann's answer is dated after the file.", ending({ at: minute(66) }), "postdated");
valid("undated", "The Registry gave no timestamp.", deal.file(all, undefined, { timestamped: false }), "undated");
valid("empty", "Both confirm that there is no message.", deal.file([]), "empty");

// Red. A file with a false message needs no records to fail.
const bare = (...messages) => deal.file(messages, []);
const undated = (text) => text.slice(0, text.lastIndexOf('{"kind":"export_timestamp"'));
const changed = (from, to) => dated(undated(bare(...all)).replace(from, to));
const withRecords = (...records) => deal.file([three], records);
const stranger = new FakeRegistry("another registry");
invalid("malformed", "spaced", "A line is not canonical.", changed('"message":[', '"message": ['));
invalid("malformed", "spare-field", "The header has a field of its own.", deal.file([three], [], { note: "void" }));
invalid("malformed", "stranger-writes", "Somebody who is no member writes.", bare(deal.say(eve, "Hello")));
invalid(
  "malformed",
  "request-as-message",
  "A request for approval stands for a message.",
  bare({ content: [three.content[0], part("message", { statement: ask({}, ben) })] }),
);
invalid("newer-format", "version-two", "The header has version 2.", deal.file([three], [], { version: 2 }));
invalid("other-registry", "complete", "The reader expects another Registry.", honest, {
  fingerprint: stranger.fingerprint,
});
invalid(
  "rotation",
  "forged-rotation",
  "A new key vouches for itself.",
  deal.file([three], [], {}, new FakeRegistry().rotate({ isForged: true })),
);
invalid(
  "card",
  "foreign-card",
  "Ben's card is from another Registry.",
  bare(deal.say(stranger.device("ben@example.org"), "Hello")),
);
invalid("signature", "changed-count", "A statement was changed.", changed('"had":2', '"had":1'));
invalid("signer", "ann-as-ben", "Ann writes as Ben.", bare(deal.say(ann, "I pay double.", [], { by: ben.by })));
invalid("body", "changed-text", "The price was changed.", changed("5 million", "9 million"));
invalid(
  "other-thread",
  "other-subject",
  "A message is from another subject.",
  bare(three, other.say(ann, "Yes.", [three])),
);
invalid("repeated", "message-twice", "A message is there twice.", bare(three, three));
invalid("order", "swapped", "The correction stands before the question.", bare(five, three));
invalid("order", "after-the-end", "A message follows the timestamp.", `${bare(three)}${bare(five).split("\n")[1]}\n`);
invalid(
  "record",
  "changed-record",
  "A confirmation was changed.",
  withRecords(byAnn.replace('"since":0', '"since":1')),
);
invalid(
  "record",
  "group-record",
  "A confirmation was posted in a group.",
  withRecords(recordOf(ann, deal.confirmation([three]), ben, phone)),
);
invalid(
  "stranger",
  "stranger-confirms",
  "Somebody who is no member confirms.",
  withRecords(deal.confirm(eve, [three])),
);
invalid(
  "stranger",
  "stranger-certifies",
  "Ann's confirmation was posted to a stranger.",
  withRecords(recordOf(ann, deal.confirmation([three]), eve)),
);
const impostor = registry.program("impostor", principalOf("ben@example.org"));
invalid(
  "stranger",
  "program-as-ben",
  "A program with Ben's `principalId` confirms.",
  withRecords(deal.confirm(impostor, [three])),
);
invalid(
  "repeated",
  "two-devices",
  "Ben confirms on two devices, and Ann on none.",
  withRecords(deal.confirm(ben, [three]), deal.confirm(phone, [three])),
);
const witness = recordOf(ben, three.content, ann);
invalid("repeated", "record-twice", "A message's record is there twice.", withRecords(witness, witness));
invalid(
  "other-thread",
  "other-confirmation",
  "A confirmation is for another subject.",
  withRecords(other.confirm(ann, [three])),
);
invalid(
  "other-thread",
  "other-record",
  "A record has a message of another subject.",
  withRecords(recordOf(ben, other.say(ben, "Secret").content, ann)),
);
const context = part("context", { at: 0, after: null, id: "I-cancel" });
invalid(
  "other-thread",
  "spare-part",
  "A confirmation's post has a further part.",
  withRecords(recordOf(ben, [...deal.confirmation([three]), context], ann)),
);
invalid("cut", "no-timestamp", "The timestamp was removed.", undated(bare(three)));
invalid("cut", "within-a-line", "The file ends within a line.", bare(three).slice(0, -200));
invalid(
  "timestamp",
  "line-removed",
  "A message was removed after the dating.",
  bare(three, five).replace(/\n.*typo.*/, ""),
);
invalid(
  "timestamp",
  "changed-time",
  "The Registry's time was changed.",
  bare(three).replace("T10:00:00Z", "T09:30:00Z"),
);

// A real deployment and real endpoints made this file, so it cannot be written again.
cases.push({
  file: "real-deployment.jsonl",
  about: "Three users on four real devices.",
  fingerprint: "4753 D086 ADA5 6D44 735A B6AB A1D4 4F3B",
  warnings: [],
  exit: 0,
});

fs.writeFileSync(new URL("cases.json", folder), `${JSON.stringify(cases, null, 2)}\n`);
