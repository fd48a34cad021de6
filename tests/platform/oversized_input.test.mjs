// Tests that `conclave operate` rejects an oversized backup file or response at its limit. The command runs with less
// memory than the input, and with little CPU time. It needs no deployment.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { Readable, pipeline } from "node:stream";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { BackupArchive } from "../../apps/cli/operate/backup_archive.mjs";
import { findEncryption } from "../../apps/cli/operate/backup_keys.mjs";
import { openStore } from "../../apps/cli/operate/backup_stores.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { listen } from "../support/listen.mjs";
import { BACKUP_KEY, OPERATOR } from "../support/operator.mjs";
import { root } from "../support/project.mjs";

const MIB = 1 << 20;
const PAGE = "registry/000000.page.age";

const folder = temporaryFolder();
const requests = [];
let url;

/** Serves the backup like a bucket, and responds to any request for a page or a command without end. */
const server = http.createServer((request, response) => {
  requests.push(request.url);
  if (request.url.endsWith(".json")) return response.writeHead(404).end();
  if (request.url.endsWith(".json.age")) return response.end(fs.readFileSync(file("manifest.json.age")));
  pipeline(Readable.from(endless()), response, () => {});
});

function* endless() {
  for (const chunk = Buffer.alloc(MIB); ; ) yield chunk;
}

const file = (name) => path.join(folder.path, name);

/** Creates a sparse file of 1 GiB. */
function writeHugeFile(name) {
  fs.mkdirSync(path.dirname(file(name)), { recursive: true });
  fs.writeFileSync(file(name), "");
  fs.truncateSync(file(name), 1024 * MIB);
}

async function assertRejected(words, stderr) {
  const bucket = { R2_ENDPOINT: url, R2_ACCESS_KEY_ID: "key-id", R2_SECRET_ACCESS_KEY: "secret" };
  const env = { ...process.env, ...OPERATOR, ...bucket, CONCLAVE_URL: url };
  const command = [process.execPath, path.join(root, "apps/cli/conclave.mjs"), "operate", ...words];
  const capped = ["-c", `ulimit -t 10; ulimit -d ${768 * 1024}; exec "$@"`, "sh", ...command];
  await assert.rejects(promisify(execFile)("sh", capped, { env }), { code: 1, stderr });
}

before(async () => {
  url = await listen(server);
  Object.assign(process.env, BACKUP_KEY, { CONCLAVE_BACKUP_PUBLIC_KEY: "" });
  const manifest = { identifier: "test", takenMs: 0, bytes: 1, objects: ["registry"], pages: { registry: ["00"] } };
  await new BackupArchive(folder.path).writeManifest(await findEncryption(), manifest);
});
after(() => {
  server.close().closeAllConnections();
  folder.remove();
});

test("a backup's page or manifest of 1 GiB is rejected", async () => {
  writeHugeFile(PAGE);
  await assertRejected(["verify-backup", folder.path], /000000.page.age is larger than the limit of 16 MiB/);
  writeHugeFile("other/manifest.json");
  await assertRejected(["verify-backup", file("other")], /manifest.json is larger than the limit of 128 MiB/);
});

test("an endless response from a bucket or a deployment is rejected, and not requested again", async () => {
  await assertRejected(["verify-backup", "r2://bucket"], /000000.page.age is larger than the limit of 16 MiB/);
  assert.equal(requests.filter((address) => address.endsWith(PAGE)).length, 1);
  await assertRejected(["suspended"], /operator\/suspended is larger than the limit of 16 MiB/);
});

test("a page at the limit reads back, and a larger one is not written", async () => {
  const store = openStore(file("limit"));
  await store.write(PAGE, Buffer.alloc(16 * MIB));
  await assert.rejects(store.write(PAGE, Buffer.alloc(16 * MIB + 1)), /larger than the limit of 16 MiB/);
  assert.equal((await store.read(PAGE)).length, 16 * MIB);
});
