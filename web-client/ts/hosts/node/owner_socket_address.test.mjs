// Tests that a process follows only a socket address that its own user has published for the same store.

import assert from "node:assert/strict";
import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";
import { listenAndPublishAddress, readAddress, removeAddress } from "./owner_socket_address.ts";

/** Creates a store's lock file in a new folder, and publishes an address for that store. */
async function publishedStore(t) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-test-"));
  const file = path.join(folder, "agent.db");
  fs.writeFileSync(`${file}.lock`, "");
  const server = net.createServer();
  await listenAndPublishAddress(server, file);
  const address = server.address();
  t.after(() => {
    server.close();
    for (const made of [folder, path.dirname(address)]) fs.rmSync(made, { recursive: true, force: true });
  });
  assert.equal(readAddress(file), address);
  return { folder, file, address };
}

/** Makes `part` appear to belong to another user. Only root could really change its owner. */
function giveAway(t, part) {
  const { lstatSync } = fs;
  t.mock.method(fs, "lstatSync", (name, options) => {
    const stats = lstatSync(name, options);
    if (name === part) stats.uid += 1;
    return stats;
  });
}

test("the socket's folder and the address file are private, even with a umask of 0", async (t) => {
  const umask = process.umask(0);
  t.after(() => process.umask(umask));
  const { file, address } = await publishedStore(t);
  assert.equal(fs.statSync(path.dirname(address)).mode & 0o777, 0o700);
  assert.equal(fs.statSync(`${file}.owner`).mode & 0o777, 0o600);
});

test("readAddress() ignores a socket in a folder that belongs to another user", async (t) => {
  const { file, address } = await publishedStore(t);
  giveAway(t, path.dirname(address));
  assert.equal(readAddress(file), undefined);
});

test("readAddress() ignores an address file that belongs to another user", async (t) => {
  const { file } = await publishedStore(t);
  giveAway(t, `${file}.owner`);
  assert.equal(readAddress(file), undefined);
});

test("a copy of a store neither follows nor removes the socket of the original", async (t) => {
  const { folder, file, address } = await publishedStore(t);
  const copy = path.join(folder, "copy.db");
  for (const ending of [".lock", ".owner"]) fs.copyFileSync(file + ending, copy + ending);
  assert.equal(readAddress(copy), undefined);
  removeAddress(copy);
  assert.ok(fs.existsSync(address));
});

test("readAddress() ignores an address for a lock with the same inode number on another device", async (t) => {
  const { file } = await publishedStore(t);
  const { dev, ino } = fs.statSync(`${file}.lock`, { bigint: true });
  t.mock.method(fs, "statSync", () => ({ dev: dev + 1n, ino }));
  assert.equal(readAddress(file), undefined);
});

test("removeAddress() does not delete a file outside a socket's folder", async (t) => {
  const { folder, file } = await publishedStore(t);
  const address = path.join(folder, "notes/todo.txt");
  fs.mkdirSync(path.dirname(address));
  fs.writeFileSync(address, "");
  fs.writeFileSync(`${file}.owner`, JSON.stringify({ ...JSON.parse(fs.readFileSync(`${file}.owner`)), address }));
  removeAddress(file);
  assert.ok(fs.existsSync(address));
});
