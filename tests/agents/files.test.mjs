// Tests file attachments outside a browser: `attach` and `download`, the CLI commands, the MCP tools and
// `conclave verify`.

import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { archiveExport, conversation } from "../../target/client-package/dist/app.js";
import { Endpoint, ConclaveError, readFiles, withContext } from "../../target/client-package/dist/node.js";
import { checkExport, unpackArchive } from "../../target/client-package/dist/verify.js";
import { writeZip } from "../../target/client-package/dist/views/zip_writer.js";
import { Deployment } from "../support/deployment.mjs";
import { AGENT, Machine, RUNTIMES } from "../support/machine.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { copyCommand } from "../support/project.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const MIB = 1 << 20;
const machine = new Machine();
before(async () => {
  await machine.start({ ...OPERATOR, CONCLAVE_FILES_ENABLED: "true" });
  process.env.XDG_STATE_HOME = machine.env.XDG_STATE_HOME;
});
afterEach(() => machine.stopChildren());
after(() => machine.stop());

async function open(t, name, options) {
  const endpoint = await Endpoint.open({ url: machine.url, name, ...options });
  t.after(() => endpoint.close());
  return endpoint;
}

const sha256 = (bytes) => createHash("sha256").update(bytes).digest("hex");
const attached = async (endpoint, bytes, type) => readFiles([await endpoint.attach(new Blob([bytes], { type }))])[0];
const isFile = (url) => url.includes("/files/");

function failsWith(promise, code, retryable = false) {
  return assert.rejects(promise, (error) => {
    assert.deepEqual(
      [error instanceof ConclaveError, error.code, error.retryable],
      [true, code, retryable],
      error.message,
    );
    return true;
  });
}

test("a file is transferred with progress reports, encrypted on the server, and kept locally", async (t) => {
  const alice = await open(t, "alice");
  const bob = await open(t, "bob");
  const bytes = Buffer.from("a secret ".repeat(300_000));
  const up = [];
  const down = [];
  const file = new File([bytes], "secret.txt", { type: "text/plain;charset=utf-8" });
  await alice.send(bob.address, [await alice.attach(file, { onProgress: (progress) => up.push(progress) })]);
  const { message } = (await bob.inbox({ follow: true }).next()).value;
  const [named] = readFiles(message.content);
  assert.deepEqual([named.name, named.size, named.sha256], ["secret.txt", bytes.length, sha256(bytes)]);
  const served = Buffer.from(await (await fetch(`${machine.url}/files/${named.digest}`)).arrayBuffer());
  assert.deepEqual([served.length, served.includes("secret")], [bytes.length + 16, false]);

  const blob = await bob.download(named, { onProgress: (progress) => down.push(progress) });
  assert.deepEqual([blob.type, sha256(await blob.bytes())], ["text/plain;charset=utf-8", named.sha256]);
  for (const reports of [up, down]) {
    assert.ok(reports.length > 2);
    assert.deepEqual(reports.at(-1), { bytes: bytes.length, total: bytes.length });
  }

  await operate(machine.url, "delete-file", named.digest);
  for (const member of [alice, bob]) assert.equal((await member.download(named)).size, bytes.length);
  await failsWith((await open(t, "late")).download(named), "not-found");
  await bob.close();
  await failsWith(bob.download(named), "closed");
  const beside = () => fs.readdirSync(path.dirname(bob.storeFile)).filter((name) => name.startsWith("bob.db files"));
  assert.equal(fs.statSync(`${bob.storeFile} files`).mode & 0o077, 0);
  await Endpoint.deleteStore({ store: bob.storeFile });
  assert.deepEqual(beside(), []);
});

test("`download` fails with a typed error if the server alters a file or its metadata is false", async (t) => {
  const author = await open(t, "author");
  const file = await attached(author, "pay 5", "text/html");
  const other = await attached(author, "");
  let change;
  const changing = async (url, init) => {
    const response = await fetch(url, init);
    return isFile(url) && change ? change(await response.bytes()) : response;
  };
  const reader = await open(t, "reader", { fetch: changing });
  const endless = new ReadableStream({ pull: (output) => output.enqueue(new Uint8Array(1_000)) });
  for (change of [
    (bytes) => new Response(bytes.map((byte) => byte ^ 1)),
    (bytes) => new Response(bytes.subarray(1)),
    () => new Response(endless),
  ])
    await failsWith(reader.download(file), "invalid-file");
  change = () => new Response(null, { status: 502 });
  await failsWith(reader.download(file), "network-unavailable", true);
  change = undefined;
  for (const lie of [{ key: other.key }, { sha256: other.sha256 }])
    await failsWith(reader.download({ ...file, ...lie }), "invalid-file");
  await failsWith(reader.download({ ...file, digest: "../metrics" }), "invalid-options");

  const blob = await reader.download(file);
  assert.deepEqual([await blob.text(), blob.type], ["pay 5", "application/octet-stream"]);
  assert.equal((await reader.download(other)).size, 0);
});

test("an upload is retried if its response is lost, and aborting or closing cancels a transfer", async (t) => {
  let puts = 0;
  let onStall = undefined;
  const unreliable = async (url, init) => {
    if (isFile(url) && onStall) return new Promise(() => onStall(init.signal));
    const response = await fetch(url, init);
    if (init.method === "PUT" && ++puts === 1) throw new TypeError("fetch failed");
    return response;
  };
  const endpoint = await open(t, "unlucky", { fetch: unreliable });
  const file = await attached(endpoint, "twice");
  assert.equal(puts, 2);

  const stop = new AbortController();
  const requests = [];
  onStall = (signal) => requests.push(signal) && stop.abort(new RangeError("enough"));
  await assert.rejects(endpoint.attach(new Blob(["never"]), { signal: stop.signal }), RangeError);
  onStall = (signal) => requests.push(signal) && void endpoint.close();
  await failsWith(endpoint.download({ ...file, digest: file.sha256 }), "closed");
  assert.deepEqual(
    requests.map(({ aborted }) => aborted),
    [true, true],
  );
});

test("download progress never decreases when the download is retried", async (t) => {
  const file = await attached(await open(t, "steady"), randomBytes(100));
  const sealed = await (await fetch(`${machine.url}/files/${file.digest}`)).bytes();
  async function* interrupted() {
    yield sealed.slice(0, 60);
    throw new TypeError("terminated");
  }
  const bodies = [interrupted(), [sealed.slice(0, 30), sealed.slice(30, 90), sealed.slice(90)]];
  const flaky = async (url, init) =>
    isFile(url) ? new Response(ReadableStream.from(bodies.shift())) : fetch(url, init);
  const reports = [];
  await (await open(t, "flaky", { fetch: flaky })).download(file, { onProgress: ({ bytes }) => reports.push(bytes) });
  assert.deepEqual(reports, [60, 90, 100]);
});

test("at most four uploads run concurrently, and one aborted while queued is never sent", async (t) => {
  const held = Promise.withResolvers();
  const stop = new AbortController();
  t.after(() => held.resolve());
  let puts = 0;
  let running = 0;
  let most = 0;
  const counting = async (url, init) => {
    if (!isFile(url)) return fetch(url, init);
    [puts, most] = [puts + 1, Math.max(most, ++running)];
    await held.promise;
    return fetch(url, init).finally(() => running--);
  };
  const endpoint = await open(t, "busy", { fetch: counting });
  const attach = (_, index) => endpoint.attach(new Blob(["x"]), index === 5 ? { signal: stop.signal } : {});
  const settled = Promise.allSettled(Array.from({ length: 9 }, attach));
  await until("four uploads", () => puts >= 4);
  stop.abort();
  held.resolve();
  const failed = (await settled).flatMap(({ status }, index) => (status === "rejected" ? [index] : []));
  assert.deepEqual({ failed, puts, most }, { failed: [5], puts: 8, most: 4 });
});

test("invalid input, an exhausted budget and disabled files cause typed errors in a second tab", async (t) => {
  const variables = { CONCLAVE_FILES_ENABLED: "true", CONCLAVE_FILES_BUDGET_MIB: 1, CONCLAVE_FILES_MAX_BYTES: 3 * MIB };
  const [small, off] = await Promise.all(
    [variables, {}].map(async (own, index) => {
      const deployment = await Deployment.start({ shards: 1, variables: own });
      t.after(() => deployment.stop());
      const options = { url: deployment.url, store: machine.file(`limited-${index}.db`) };
      await open(t, "limited", options);
      return open(t, "limited", options);
    }),
  );
  const sized = (bytes) => new Blob([new Uint8Array(bytes)]);
  await failsWith(small.attach("text"), "invalid-options");
  await failsWith(small.attach(sized(1), { name: "" }), "invalid-options");
  for (const bytes of [3 * MIB, 25 * MIB + 1]) await failsWith(small.attach(sized(bytes)), "too-large");
  const [file] = readFiles([await small.attach(sized(2 * MIB))]);
  await failsWith(small.attach(sized(1)), "resource-exhausted", true);
  await failsWith(off.attach(sized(1)), "unimplemented");
  await failsWith(off.download(file), "unimplemented");
});

test("`removeFiles` deletes the files that the engine has recorded for a conversation, and no others", async (t) => {
  const [author, ...readers] = await Promise.all(["keeper", "one", "two"].map((name) => open(t, name)));
  const views = readers.map(({ address }) => conversation(author, address));
  const files = [];
  for (const view of views) {
    await view.send("", { files: [new File([view.address], "a.txt")] });
    const row = await until("the post", async () => (await view.load()).rows.find(({ entry }) => entry));
    await operate(machine.url, "delete-file", row.files[0].digest);
    files.push(row.files[0]);
  }
  await views[0].removeFiles();
  await failsWith(author.download(files[0]), "not-found");
  assert.equal(await (await author.download(files[1])).text(), "agent:two");
});

test("an archive has the export and each file that still exists, and `verify` accepts it", async (t) => {
  const buyer = await open(t, "archivist");
  const seller = await open(t, "supplier");
  const names = ["contract.pdf", "contract.pdf", "../other.jsonl", "expired.pdf"];
  const parts = await Promise.all(names.map((name, index) => seller.attach(new Blob([`file ${index}`]), { name })));
  await seller.send(buyer.address, withContext(parts, { at: seller.now(), after: null }));
  await buyer.inbox({ follow: true }).next();
  await operate(machine.url, "delete-file", parts[3].value.digest);
  const exported = await buyer.export(seller.address, { confirm: true, timeoutMs: DEFAULT_DEADLINE_MS });
  const archive = await archiveExport(buyer, exported);
  assert.deepEqual(archive.missingFiles, readFiles(parts.slice(3)));
  await failsWith(archiveExport(buyer, archive), "invalid-options");
  await failsWith(unpackArchive("deal.zip"), "invalid-options");
  const { file, files } = await unpackArchive(archive);
  assert.equal(await file.text(), await exported.text());
  assert.deepEqual(await Promise.all(files.map((one) => one.text())), ["file 0", "file 1", "file 2"]);

  const swapped = ["conversation.jsonl", "attachments/1-2/contract.pdf", "attachments/1-1/contract.pdf"];
  const forged = await unpackArchive(
    await writeZip(swapped.map((name, at) => ({ name, input: [file, ...files][at] }))),
  );
  assert.equal((await checkExport(forged.file, { files: forged.files })).verdict, "wrong-file");

  fs.writeFileSync(machine.file("deal.jsonl.zip"), await archive.bytes());
  const child = machine.spawn([process.execPath, AGENT, "verify", "deal.jsonl.zip", "--json"]);
  await child.ended;
  const report = JSON.parse(child.lines.join("\n"));
  assert.deepEqual(
    report.files.map(({ supplied }) => supplied ?? null),
    [0, 1, 2, null],
  );
});

test("`unpackArchive` reads an archive that was packed again, and names what is wrong with any other", async () => {
  const zipOf = (...names) => writeZip(names.map((name) => ({ name, input: new Blob([name]) })));
  const repacked = ["deal/conversation.jsonl", "deal/attachments/1-1/a.jsonl", "deal/.DS_Store", "__MACOSX/deal/._a"];
  const { file, files } = await unpackArchive(await zipOf(...repacked));
  assert.deepEqual([await file.text(), files.map(({ name }) => name)], [repacked[0], ["a.jsonl"]]);
  const inflating = Buffer.from(await (await zipOf("a.jsonl")).bytes());
  // Change the entry in the central directory to the deflate method, with a much larger size.
  const entry = inflating.indexOf("PK\x01\x02");
  inflating.writeUInt16LE(8, entry + 10);
  inflating.writeUInt32LE(100 * MIB, entry + 24);
  for (const [archive, message] of [
    [new Blob([inflating]), /compressed too much/],
    [await zipOf("a.pdf"), /exactly one conversation/],
    [await zipOf("a.jsonl", "b.jsonl"), /exactly one conversation/],
    [(await zipOf("a.jsonl")).slice(0, 50), /cannot be unpacked/],
    [await zipOf("a.jsonl", ...Array.from({ length: 10_001 }, (_, index) => `${index}`)), /10000 attachments/],
  ])
    await assert.rejects(unpackArchive(archive), { code: "invalid-file", message });
});

test("a row says why the app rejects its publish, until the post gets through", async (t) => {
  let isRejected = false;
  const headers = { "content-type": "application/grpc-web+proto", "grpc-status": "16", "grpc-message": "no orders" };
  const gated = (url, init) =>
    isRejected && url.endsWith("/Publish") ? Promise.resolve(new Response(null, { headers })) : fetch(url, init);
  const ann = await open(t, "customer", { fetch: gated, credential: () => "session" });
  const shop = await open(t, "closed-shop");
  await ann.send(shop.address, "one coffee");
  await ann.settled();
  const view = conversation(ann, shop.address);
  const lastRow = async () => (await view.load()).rows.at(-1);
  isRejected = true;
  await view.send("I cancel my order");
  await until("the reason", async () => (await lastRow()).errorCode === "credential-failed");
  assert.match((await lastRow()).error, /no orders/);
  isRejected = false;
  await until("the post", async () => (await lastRow()).status === "certified");
  assert.equal((await lastRow()).error, undefined);
});

for (const runtime of ["Bun", "Deno"]) {
  test(`${runtime} uploads and downloads a file`, async () => {
    const members = ["up", "down"].map((way) =>
      machine.member(`${way}-${runtime.toLowerCase()}`, {}, RUNTIMES[runtime]),
    );
    const [up, down] = await Promise.all(members);
    const part = await up.run((endpoint) => endpoint.attach(new Blob(["x".repeat(200_000)])));
    assert.equal(await down.run(async (endpoint, file) => (await endpoint.download(file)).size, part.value), 200_000);
  });
}

test("MCP tools send only files from the `--files` folder, and save safely without overwriting", async (t) => {
  const folder = machine.file("exchange");
  const inFolder = (name) => path.join(folder, name);
  fs.mkdirSync(inFolder("below"), { recursive: true });
  for (const name of ["report.pdf", ".env", "below/deep.txt", "../secret.txt"]) fs.writeFileSync(inFolder(name), name);
  fs.symlinkSync(machine.file("secret.txt"), inFolder("soft.txt"));
  fs.linkSync(machine.file("secret.txt"), inFolder("hard.txt"));
  const args = [AGENT, "mcp", "--name", "model", "--files", folder, "--store", inFolder("model.db")];
  const { call } = await connect(t, { command: process.execPath, args, env: machine.env }, REVISIONS["2026-07-28"]);
  const { agent: model } = await call("status");
  const peer = await open(t, "peer");

  const outside = ["../secret.txt", machine.file("secret.txt"), "below/deep.txt", "below", ".env"];
  for (const name of [...outside, "soft.txt", "hard.txt", "model.db", "model.db-wal"])
    await assert.rejects(
      call("send", { to: peer.address, files: ["report.pdf", name] }),
      { code: "file-refused" },
      name,
    );
  await call("send", { to: peer.address, files: ["report.pdf"] });
  const [sent] = readFiles((await peer.inbox({ follow: true }).next()).value.message.content);
  assert.deepEqual([sent.type, await (await peer.download(sent)).text()], ["application/pdf", "report.pdf"]);

  const hostile = ["../../.bashrc", "report.pdf", "conftest.py"];
  await peer.send(model, await Promise.all(hostile.map((name) => peer.attach(new Blob([`as ${name}`]), { name }))));
  const [{ files }] = (await call("receive")).messages;
  assert.deepEqual(Object.keys(files[0]), ["id", "name", "type", "size", "sha256"]);
  const save = async ({ id }) => (await call("save_file", { address: peer.address, id })).path;
  const expected = files.map((file, index) =>
    path.join(fs.realpathSync(folder), file.sha256.slice(0, 16) + [".bin", ".pdf", ".bin"][index]),
  );
  fs.symlinkSync(machine.file("planted"), expected[2]);
  assert.deepEqual(
    [await save(files[0]), await save(files[0]), await save(files[1])],
    [expected[0], expected[0], expected[1]],
  );
  assert.equal(fs.readFileSync(expected[0], "utf8"), "as ../../.bashrc");
  fs.writeFileSync(expected[1], "edited");
  for (const file of files.slice(1)) await assert.rejects(save(file));
  assert.deepEqual([fs.readFileSync(expected[1], "utf8"), fs.existsSync(machine.file("planted"))], ["edited", false]);
  await assert.rejects(save({ id: "made up" }), { code: "not-received" });
});

test("the CLI sends and saves a file, and both `verify` commands check it against the export", async (t) => {
  const buyer = await open(t, "buyer");
  const seller = await open(t, "seller");
  fs.writeFileSync(machine.file("contract.pdf"), "pay 5");
  fs.writeFileSync(machine.file("forged.pdf"), "pay 9");
  assert.equal((await machine.command("seller", "send", "buyer", "--file", "contract.pdf")).status, "certified");
  const { hash, files } = await machine.command("buyer", "wait");
  const saved = await machine.command("buyer", "save", "seller", files[0].id);
  assert.equal(fs.readFileSync(saved.path, "utf8"), "pay 5");
  await buyer.send(seller.address, withContext("Agreed", { at: buyer.now(), after: hash }));
  await seller.inbox({ follow: true }).next();
  const exported = await buyer.export(seller.address, { confirm: true, timeoutMs: DEFAULT_DEADLINE_MS });
  fs.writeFileSync(machine.file("deal.jsonl"), await exported.bytes());

  copyCommand(machine.file("cli"));
  const key = JSON.stringify(await buyer.registryKey());
  for (const [program, supplied, exit, answer] of [
    ["cli/conclave.mjs", ["contract.pdf"], 0, "Yes"],
    ["cli/conclave.mjs", [], 0, "1 of 1 not checked"],
    [AGENT, ["forged.pdf"], 1, "No, a supplied file does not match any attachment"],
  ]) {
    const child = machine.spawn([process.execPath, program, "verify", "deal.jsonl", ...supplied, "--key", key]);
    assert.equal(await child.ended, exit, child.lines.join("\n") + child.stderr);
    assert.ok(child.lines.includes(`Are these the attached files? ${answer}.`), child.lines.join("\n"));
  }
});
