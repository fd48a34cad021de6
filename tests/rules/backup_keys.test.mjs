// Tests where `conclave operate` looks for the keys of backups, and which ways of saving them it accepts.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, beforeEach, test } from "node:test";
import { Encrypter, armor, generateHybridIdentity, generateIdentity, identityToRecipient } from "age-encryption";
import { SAVED_KEY_FILE, createKey, findDecryption, findEncryption } from "../../apps/cli/operate/backup_keys.mjs";
import { Failure } from "../../apps/cli/shared/failure.mjs";

const withPublicKey = async (secret) => ({ secret, public: await identityToRecipient(secret) });
const first = await withPublicKey(await generateIdentity());
const second = await withPublicKey(await generateIdentity());

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-keys-"));
beforeEach(() => {
  process.chdir(fs.mkdtempSync(path.join(folder, "project-")));
  delete process.env.CONCLAVE_BACKUP_PUBLIC_KEY;
  delete process.env.CONCLAVE_BACKUP_KEY_FILE;
});
after(() => {
  process.chdir(os.tmpdir());
  fs.rmSync(folder, { recursive: true });
});

function useKeyFile(content) {
  fs.writeFileSync("key.txt", content);
  process.env.CONCLAVE_BACKUP_KEY_FILE = "key.txt";
}

async function roundTrip() {
  const encrypted = await (await findEncryption()).encrypter.encrypt("a page");
  assert.equal(await (await findDecryption()).decrypter.decrypt(encrypted, "text"), "a page");
}

/** Asserts that `find` fails with a readable error that does not reveal the private key. */
const assertFails = (find, message) =>
  assert.rejects(find, (error) => {
    assert.ok(error instanceof Failure, error);
    assert.match(error.message, message);
    assert.ok(!error.message.toUpperCase().includes(first.secret.slice(20, 40)), error.message);
    return true;
  });

const generated = `# created: 2026-12-01T09:00:00Z\n# public key: ${first.public}\n${first.secret}\n`;
for (const [form, content] of Object.entries({
  "the output of age-keygen": generated,
  "CRLF line endings": generated.replaceAll("\n", "\r\n"),
  "only the key": first.secret,
  "blank lines and spaces": `\n  ${first.secret} \n\n`,
  "a byte order mark": `\ufeff${generated}`,
  "UTF-16 text": Buffer.from(`\ufeff${generated.replaceAll("\n", "\r\n")}`, "utf16le"),
})) {
  test(`a key file with ${form} works`, async () => {
    useKeyFile(content);
    assert.deepEqual((await findEncryption()).publicKeys, [first.public]);
    await roundTrip();
  });
}

test("a post-quantum key works", async () => {
  useKeyFile(await generateHybridIdentity());
  await roundTrip();
});

test("each of several public keys opens a backup, and a key file can contain several keys", async () => {
  process.env.CONCLAVE_BACKUP_PUBLIC_KEY = `${first.public}, ${second.public}\r\n`;
  for (const { secret } of [first, second]) {
    useKeyFile(secret);
    await roundTrip();
  }
  useKeyFile(`${generated}${second.secret}\n`);
  for (const key of [first, second]) {
    process.env.CONCLAVE_BACKUP_PUBLIC_KEY = key.public;
    await roundTrip();
  }
});

test("the variables take precedence over the saved private key, and that over the saved public key", async () => {
  const publicKeys = async () => (await findEncryption())?.publicKeys;
  Object.assign(process.env, { CONCLAVE_BACKUP_PUBLIC_KEY: "", CONCLAVE_BACKUP_KEY_FILE: "" });
  assert.deepEqual([await publicKeys(), await findDecryption()], [undefined, undefined]);
  const created = await createKey();
  fs.rmSync(SAVED_KEY_FILE);
  assert.deepEqual([await publicKeys(), await findDecryption()], [created.publicKeys, undefined]);
  fs.writeFileSync(SAVED_KEY_FILE, first.secret);
  assert.deepEqual(await publicKeys(), [first.public]);
  useKeyFile(second.secret);
  assert.deepEqual(await publicKeys(), [second.public]);
  await roundTrip();
  process.env.CONCLAVE_BACKUP_PUBLIC_KEY = created.publicKeys[0];
  assert.deepEqual(await publicKeys(), created.publicKeys);
});

test("creating a key never overwrites the saved one", async () => {
  const { publicKeys } = await createKey();
  await assert.rejects(createKey, { code: "EEXIST" });
  assert.deepEqual((await findEncryption()).publicKeys, publicKeys);
});

test("an unusable key file is rejected without quoting it", async () => {
  const encrypter = new Encrypter();
  encrypter.addRecipient(second.public);
  const encrypted = await encrypter.encrypt(generated);
  for (const [content, message] of [
    ["", /key.txt contains no private key/],
    [first.public, /key.txt contains no private key/],
    [generated.slice(0, -4), /line 3 of key.txt is not a valid age private key/],
    [encrypted, /is itself encrypted/],
    [armor.encode(encrypted), /is itself encrypted/],
  ]) {
    useKeyFile(content);
    for (const find of [findEncryption, findDecryption]) await assertFails(find, message);
  }
});

test("an invalid variable is rejected without revealing a private key, even if a key is saved", async () => {
  await createKey();
  for (const [value, message] of [
    ["missing.txt", /CONCLAVE_BACKUP_KEY_FILE is "missing.txt", which is not a file/],
    [".conclave", /which is not a file/],
    [generated, /CONCLAVE_BACKUP_KEY_FILE contains a key/],
  ]) {
    process.env.CONCLAVE_BACKUP_KEY_FILE = value;
    await assertFails(findDecryption, message);
  }
  for (const [value, message] of [
    [first.secret, /CONCLAVE_BACKUP_PUBLIC_KEY contains a private key/],
    [first.public.slice(0, -1), /CONCLAVE_BACKUP_PUBLIC_KEY is not a valid public key/],
    [`${first.public},key.txt`, /is not a valid public key/],
    ["# only a comment", /is not a valid public key/],
    // A well-formed key that no encryption can use, because it is a point of low order.
    ["age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z", /is not a valid public key/],
    // A hardware key.
    ["age1tag1qd43050juykyy3lchnnw2caygre8wqmasyk7kvaq7jsnj3wcnrpfvt5hxye", /is not a valid public key/],
  ]) {
    process.env.CONCLAVE_BACKUP_PUBLIC_KEY = value;
    await assertFails(findEncryption, message);
  }
});
