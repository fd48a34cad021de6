// Tests that a backup's files cannot be altered or mixed with others unnoticed, and that the unencrypted backups of
// earlier releases can be read.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, beforeEach, test } from "node:test";
import { brotliDecompressSync } from "node:zlib";
import { generateIdentity } from "age-encryption";
import { verifyBackup } from "../../apps/cli/operate/backup.mjs";
import { BackupArchive } from "../../apps/cli/operate/backup_archive.mjs";
import { findEncryption } from "../../apps/cli/operate/backup_keys.mjs";
import { BACKUP_KEY } from "../support/operator.mjs";

const sha256 = (content) => createHash("sha256").update(content).digest("hex");

/** Page sizes around the boundary of age's 64 KiB chunks. */
const PAGES = [100, 65_536, 65_537, 0].map((bytes) => Buffer.alloc(bytes, "secret"));
const MANIFEST = {
  identifier: "test",
  takenMs: 0,
  bytes: Buffer.concat(PAGES).length,
  objects: ["registry"],
  pages: { registry: PAGES.map(sha256) },
};
const FIRST_PAGE = "registry/000000.page";

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-archive-"));
after(() => fs.rmSync(folder, { recursive: true }));

let place, encryption;
const file = (name) => path.join(place, name);
const verify = (argument = place) => verifyBackup({ argument });

/** Returns `text` with the encodings, line endings and spacing that editors produce. */
const savedVariants = (text) => [
  `\ufeff${text}`,
  Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le"),
  text.replaceAll("\n", "\r"),
  text.replaceAll("\n", " \n\n\t"),
];

beforeEach(async () => {
  Object.assign(process.env, BACKUP_KEY, { CONCLAVE_BACKUP_PUBLIC_KEY: "" });
  place = fs.mkdtempSync(path.join(folder, "backup-"));
  encryption = await findEncryption();
  const archive = new BackupArchive(place);
  for (const [number, page] of PAGES.entries())
    await archive.writePage(encryption, "registry", number, sha256(page), page);
  await archive.writeManifest(encryption, MANIFEST);
});

test("a backup reads back as it was written, and is not overwritten", async () => {
  const archive = new BackupArchive(place);
  assert.deepEqual(await archive.readManifest(), { ...MANIFEST, isEncrypted: true });
  for (const [number, page] of PAGES.entries())
    assert.deepEqual(await archive.readPage("registry", number, sha256(page)), page);
  await assert.rejects(archive.requireNoExistingBackup(), /already contains a backup/);
});

test("an unencrypted page is never accepted in an encrypted backup, even with the right checksum", async () => {
  fs.writeFileSync(file(`${FIRST_PAGE}.age`), PAGES[0]);
  await assert.rejects(verify(), /000000.page.age cannot be decrypted$/);
  fs.renameSync(file(`${FIRST_PAGE}.age`), file(FIRST_PAGE));
  await assert.rejects(verify(), /000000.page.age is missing/);
});

test("an unencrypted manifest is never accepted in an encrypted backup", async () => {
  const content = { format: "conclave-backup-1", sha256: sha256(JSON.stringify(MANIFEST)), manifest: MANIFEST };
  fs.writeFileSync(file("manifest.json"), JSON.stringify(content));
  await assert.rejects(verify(), /has an unencrypted manifest.json next to manifest.json.age/);
  fs.renameSync(file("manifest.json"), file("manifest.json.age"));
  await assert.rejects(verify(), /manifest.json.age cannot be decrypted$/);
  fs.renameSync(file("manifest.json.age"), file("manifest.json"));
  await assert.rejects(verify(), /000000.page is missing/);
});

test("a page is rejected if it was replaced by another for the same key, or cut at a chunk's end", async () => {
  const page = file("registry/000002.page.age");
  // The last chunk has one byte of data and a 16-byte tag.
  fs.truncateSync(page, fs.statSync(page).size - 17);
  await assert.rejects(verify(), /000002.page.age cannot be decrypted/);
  fs.copyFileSync(file(`${FIRST_PAGE}.age`), page);
  await assert.rejects(verify(), /000002.page.age does not match its checksum/);
});

test("a wrong key is reported as such, not as damage", async () => {
  process.env.CONCLAVE_BACKUP_KEY_FILE = path.join(folder, "other.txt");
  fs.writeFileSync(process.env.CONCLAVE_BACKUP_KEY_FILE, await generateIdentity());
  await assert.rejects(verify(), /the key in .*other.txt does not open the backup.*CONCLAVE_BACKUP_KEY_FILE/);
});

test("keys are accepted in either case, and as editors save them", async () => {
  const key = `# A comment\n${fs.readFileSync(BACKUP_KEY.CONCLAVE_BACKUP_KEY_FILE, "utf8")}\n`;
  process.env.CONCLAVE_BACKUP_KEY_FILE = path.join(folder, "saved.txt");
  for (const content of [...savedVariants(key), key.toLowerCase()]) {
    fs.writeFileSync(process.env.CONCLAVE_BACKUP_KEY_FILE, content);
    assert.match((await verify()).text, /^All checksums match/);
  }
  process.env.CONCLAVE_BACKUP_PUBLIC_KEY = encryption.publicKeys[0].toUpperCase();
  assert.deepEqual((await findEncryption()).publicKeys, encryption.publicKeys);
});

test("a backup's file is rejected in the place of its folder", () =>
  assert.rejects(verify(file("manifest.json.age")), /manifest.json.age is not a folder/));

for (const version of ["0.7.0", "0.8.0"]) {
  test(`a backup of ${version} is verified without a key, and is described as unencrypted`, async () => {
    const fixture = fs.readFileSync(new URL(`../fixtures/releases/${version}.tar.br`, import.meta.url));
    execFileSync("tar", ["-xf", "-", "starter/backup"], { cwd: place, input: brotliDecompressSync(fixture) });
    place = file("starter/backup");
    process.env.CONCLAVE_BACKUP_KEY_FILE = file("no-such-key.txt");
    const manifest = fs.readFileSync(file("manifest.json"), "utf8");
    for (const content of [...savedVariants(manifest), manifest]) {
      fs.writeFileSync(file("manifest.json"), content);
      assert.match((await verify()).text, /^All checksums match in the UNENCRYPTED backup/);
    }
    await assert.rejects(new BackupArchive(place).requireNoExistingBackup(), /already contains a backup/);
    fs.appendFileSync(file(FIRST_PAGE), "x");
    await assert.rejects(verify(), /000000.page does not match its checksum/);
    fs.writeFileSync(file("manifest.json"), manifest.replace("shard-0", "x"));
    await assert.rejects(verify(), /manifest.json does not match its checksum/);
  });
}
