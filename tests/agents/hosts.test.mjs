// Tests the package in environments with unusual file locations or globals: server bundles and test runners.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { nodeFileTrace } from "@vercel/nft";
import { temporaryFolder } from "../support/deployment.mjs";
import { Machine } from "../support/machine.mjs";
import { tool } from "../support/project.mjs";

const machine = new Machine();
before(() => machine.start());
afterEach(() => machine.stopChildren());
after(() => machine.stop());

/** Runs a command, and returns its standard output followed by its standard error. */
async function output(...command) {
  const child = machine.spawn(command);
  await child.ended;
  return child.lines.join("\n") + child.stderr;
}

const node = (...args) => output(process.execPath, "--no-warnings", ...args);

const OPENS = `import { Endpoint } from "@conclave/client";
  Endpoint.open({ url: process.env.CONCLAVE_URL, name: "bundled", wasm: process.argv[2] }).then(
    (endpoint) => endpoint.close().then(() => console.log("open")),
    (error) => console.log(error.code, error.retryable, error.message),
  );`;

for (const [format, file, place] of [
  ["esm", "app.mjs", (folder) => `${path.basename(folder)}/conclave_web_client_bg.wasm`],
  ["cjs", "app.cjs", () => "import.meta.url"],
]) {
  test(`an esbuild ${format} bundle for Node finds the installed wasm module, or reports where it looked`, async (t) => {
    machine.project.write("opens.js", OPENS);
    const flags = ["--bundle", "--platform=node", `--format=${format}`, `--outfile=out/${file}`, "--log-level=error"];
    assert.equal(await output(tool("esbuild"), "opens.js", ...flags), "");
    assert.equal(await node(`out/${file}`), "open");

    const elsewhere = temporaryFolder();
    t.after(elsewhere.remove);
    const alone = path.join(elsewhere.path, file);
    fs.copyFileSync(machine.file(`out/${file}`), alone);
    const said = await node(alone);
    assert.match(said, /^module-unavailable false .*the `wasm` option/);
    assert.ok(said.includes(place(elsewhere.path)) && !said.includes("policy"), said);
    assert.equal(await node(alone, "node_modules/@conclave/client/dist/conclave_web_client_bg.wasm"), "open");
  });
}

test("a server opens an endpoint with only the files that Nuxt's tracer finds", async (t) => {
  machine.project.write("opens.js", OPENS);
  const { fileList } = await nodeFileTrace([machine.file("opens.js")], { base: machine.project.path });
  const deployed = temporaryFolder();
  t.after(deployed.remove);
  for (const file of fileList) fs.cpSync(machine.file(file), path.join(deployed.path, file));
  assert.equal(await node(path.join(deployed.path, "opens.js")), "open");
});

test("sending, exporting and verifying work with globals from another realm, as in Vitest with jsdom", async () => {
  machine.project.write(
    "realm.mjs",
    `import vm from "node:vm";
    const NativeBlob = Blob;
    const NativeUrl = URL;
    // Node's own modules keep making values of the first realm.
    await (await fetch(process.env.CONCLAVE_URL)).arrayBuffer();
    for (const name of ["Uint8Array", "ArrayBuffer"]) globalThis[name] = vm.runInNewContext(name);
    globalThis.Event = class {};
    globalThis.Blob = class extends NativeBlob { stream = undefined; };
    globalThis.URL = class extends NativeUrl {};
    const { Endpoint } = await import("@conclave/client");
    const { Backend, topics } = await import("@conclave/client/backend");
    const { checkExport, verify } = await import("@conclave/client/verify");
    const url = process.env.CONCLAVE_URL;
    const open = (name) => Endpoint.open({ url, name, store: new NativeUrl(name + ".db", import.meta.url) });
    const first = await open("realm-a");
    const bob = await open("realm-b");
    await first.send(bob.address, "hello");
    await first.close();
    const alice = await open("realm-a");
    const file = await alice.export(bob.address);
    const key = await alice.registryKey();
    const bytes = await file.arrayBuffer();
    for (const form of [new NativeBlob([bytes]), bytes, Buffer.from(bytes)]) console.log((await verify(form, key)).signaturesValid);
    console.log((await checkExport(file, { key })).result.signaturesValid);
    console.log((await (await Backend.connect({ url })).newest(topics.groupMessages(Buffer.alloc(16)))).size);
    await Promise.all([alice.close(), bob.close()]);`,
  );
  assert.equal(await node("realm.mjs"), "true\ntrue\ntrue\ntrue\n0");
});
