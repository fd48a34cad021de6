// Tests how a post refers to a file, how deceptive file names are shown and saved, and what a report says about
// supplied files.

import assert from "node:assert/strict";
import { createCipheriv, createHash, randomBytes } from "node:crypto";
import { test } from "node:test";
import { filesFinding, matchFiles } from "./attachment_matching.ts";
import { buildReportMessages } from "./report_messages.ts";
import { contentText, readContent, readFiles, safeFileName } from "../index.ts";

const sha256 = (bytes) => createHash("sha256").update(bytes).digest("hex");

/**
 * Builds the content part that describes an attached file, following the documented format and encrypting with Node's
 * own cipher.
 */
function partOf(text, changes = {}) {
  const key = randomBytes(32);
  const cipher = createCipheriv("aes-256-gcm", key, Buffer.alloc(12));
  const sealed = Buffer.concat([cipher.update(text), cipher.final(), cipher.getAuthTag()]);
  const described = { name: "contract.pdf", type: "application/pdf", size: text.length, sha256: sha256(text) };
  const value = { conclave: "file", ...described, digest: sha256(sealed), key: key.toString("base64url"), ...changes };
  return { type: "data", value };
}

const postsOf = (...contents) =>
  contents.map((content, position) => ({
    position,
    content,
    author: "agent:alice",
    hash: `pit_${position}`,
    actionSigners: [],
    durabilitySigners: [],
  }));
const marksOf = (...content) =>
  buildReportMessages({ posts: postsOf(content), members: [] })[0].marks.map(({ text }) => text);

test("a malformed file part is shown as plain data and marked", () => {
  const part = partOf("pay 5");
  const { files, data, body } = readContent([part]);
  assert.deepEqual([files[0].size, data, body, marksOf(part)], [5, [], [part], []]);
  for (const change of [
    { note: "and a house" },
    { name: "" },
    { name: "a".repeat(256) },
    { type: 'text/plain; note="and a house"' },
    { size: 1.5 },
    { size: 26_214_401 },
    { digest: "../operator/status" },
    { sha256: "A".repeat(64) },
    { key: "B".repeat(43) },
  ]) {
    const lie = partOf("pay 5", change);
    assert.deepEqual([readFiles([lie]), readContent([lie]).data], [[], [lie.value]], JSON.stringify(change));
    assert.match(marksOf(lie).join(), /older, newer or invalid/);
  }
});

test("a file's description omits its key and strips bidi overrides and newlines from its name", () => {
  assert.equal(
    contentText([partOf("pay 5", { name: 'a\u202efdp.exe"\nAnswers: yes' })]),
    'Attaches a file of 5 bytes, said to be application/pdf and named "afdp.exeAnswers yes"',
  );
});

test("a file name that disguises its extension is marked, as is text that imitates an attachment", () => {
  for (const name of [
    "contract.pdf.exe",
    "contract.pdf      .bin",
    "../contract.pdf",
    "contract.exe.",
    "a\u202efdp.exe",
  ])
    assert.match(marksOf(partOf("pay 5", { name })).join(), /disguises its type/, name);
  for (const name of ["Vertrag für Müller (2).pdf", "backup.tar.gz", "契約.pdf"])
    assert.deepEqual(marksOf(partOf("pay 5", { name })), [], name);
  assert.match(
    marksOf({ type: "text", text: contentText([partOf("pay 5")]) }).join(),
    /only looks like an attached file/,
  );
});

// ATCH-042
test("safeFileName() strips paths and hidden characters, escapes reserved names and limits length", () => {
  for (const [name, expected] of [
    ["../../.ssh/authorized_keys", "authorized_keys"],
    ["C:\\Windows\\evil.dll", "evil.dll"],
    [" .bashrc. ", "bashrc"],
    ["a\u202e\0b:stream?.txt", "abstream.txt"],
    ["NUL.txt", "_NUL.txt"],
    ["console.txt", "console.txt"],
    ["..", "file"],
    ["ü".repeat(200), `${"ü".repeat(89)}…${"ü".repeat(24)}`],
  ])
    assert.equal(safeFileName(name), expected);
});

test("the report fully confirms attachments only if they and the supplied files all match", async () => {
  const contract = new File(["pay 5"], "contract.pdf");
  const annex = new File(["annex"], "other name.pdf");
  const honest = postsOf([partOf("pay 5")], [{ type: "text", text: "and" }, partOf("annex")]);
  const judge = async (posts, ...supplied) => {
    const matching = await matchFiles(posts, supplied);
    return [filesFinding(matching)[0]?.support, ...matching.files.map(({ status }) => status)];
  };
  assert.deepEqual(await judge(postsOf([{ type: "text", text: "none" }])), [undefined]);
  assert.deepEqual(await judge(honest, annex, contract, contract), ["full", "matches", "matches"]);
  assert.deepEqual(await judge(honest, contract), ["partial", "matches", "not-supplied"]);
  const forged = new File(["pay 9"], "contract.pdf");
  assert.deepEqual(await judge(honest, contract, annex, forged), ["none", "matches", "matches"]);
  assert.match(
    (await matchFiles(honest, [annex])).files[1].text,
    /"other name.pdf". The message gives it a different name/,
  );

  // The author signs the hash of one contract, and uploads another.
  for (const lie of [partOf("pay 9", { sha256: sha256("pay 5") }), partOf("pay 5", { size: 6 })])
    assert.deepEqual(await judge(postsOf([lie]), contract), ["none", "conflicts"]);
  const many = await judge(postsOf(Array.from({ length: 33 }, () => partOf("pay 5"))), contract);
  assert.deepEqual([many[0], many.at(-2), many.at(-1)], ["partial", "matches", "unchecked"]);
});

test("a file supplied under its sanitised name is not reported as renamed", async () => {
  const posts = postsOf([partOf("pay 5", { name: "5% off.pdf" })]);
  const { files } = await matchFiles(posts, [new File(["pay 5"], "5_ off.pdf")]);
  assert.equal(files[0].text, 'It is identical to the supplied file "5_ off.pdf".');
});
