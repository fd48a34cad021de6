// Tests exports with member confirmations and a Registry timestamp, using real endpoints.

import assert from "node:assert/strict";
import crypto from "node:crypto";
import { after, before, test } from "node:test";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { checkExport, fingerprintOf, formatReport, verify } from "../../target/client-package/dist/verify.js";
import { Machine } from "../support/machine.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { DEFAULT_DEADLINE_MS } from "../support/until.mjs";

const GROUP = "group:alice,bob,carol";
const EVERYONE = { confirm: true, timeoutMs: DEFAULT_DEADLINE_MS };
const machine = new Machine();
let alice, bob, carol, key;
/** If set, handles Alice's timestamp requests to the Registry in place of `fetch`. */
let intercept;

before(async () => {
  await machine.start(OPERATOR);
  const open = (name, options) =>
    Endpoint.open({ url: machine.url, name, store: machine.file(`${name}.db`), ...options });
  const intercepted = (url, init) => ((String(url).includes("/Timestamp") && intercept) || fetch)(url, init);
  [alice, bob, carol] = await Promise.all([open("alice", { fetch: intercepted }), open("bob"), open("carol")]);
  await alice.send(GROUP, "first");
  key = await alice.registryKey();
});
after(async () => {
  await Promise.all([alice, bob, carol].map((endpoint) => endpoint?.close()));
  await machine.stop();
});

test("all members confirm an export up to its latest post, and the timestamp covers the whole file", async () => {
  await alice.send(GROUP, "second");
  const file = await alice.export(GROUP, EVERYONE);
  assert.deepEqual([file.confirmedBy.toSorted(), file.missing], [["agent:bob", "agent:carol"], []]);
  const { completeness, existedBefore, head } = await verify(file, key);
  assert.deepEqual(
    completeness.map((word) => [word.isExporter, word.posts, word.head]),
    [
      [true, 2, head],
      [false, 2, head],
      [false, 2, head],
    ],
  );
  assert.equal(existedBefore, file.timestamp);

  // Verify the timestamp by following docs/evidence.md, independently of our verifier.
  const [, earlier, last] = /^(.*\n)(.+)\n$/s.exec(await file.text());
  const signed = Buffer.concat([
    Buffer.from("conclave/registry/v1/timestamp\0"),
    crypto.hash("sha256", earlier, "buffer"),
    Buffer.from(existedBefore + JSON.stringify(JSON.parse(last).states)),
  ]);
  assert.ok(crypto.verify(null, signed, { key, format: "jwk" }, Buffer.from(JSON.parse(last).signature, "base64url")));
});

test("members confirm an export while new posts keep arriving", async () => {
  let file;
  const after = (await alice.history(GROUP)).entries.at(-1).hash;
  const exporting = alice.export(GROUP, EVERYONE).then((exported) => (file = exported));
  for (let posts = 0; file === undefined && posts < 50; posts += 1)
    await bob.send(GROUP, withContext("more", { at: bob.now(), after }));
  await exporting;
  assert.deepEqual([file.missing, (await verify(file, key)).completeness.length], [[], 3]);
});

test("the CLI exports with confirmations, and `verify` succeeds only with a key and a complete export", async () => {
  const asBob = (...args) => machine.command("bob", ...args, "--store", "bob.db");
  assert.deepEqual((await asBob("export", "alice,carol", "talk.jsonl", "--confirm", "--timeout", "60")).missing, []);
  const { fingerprint } = await asBob("registry-key", "--fingerprint");
  assert.equal(fingerprint, await fingerprintOf(key));
  assert.partialDeepStrictEqual(await machine.command("", "verify", "talk.jsonl"), {
    exit: 4,
    verified: false,
    fingerprint,
  });
  machine.project.write(fingerprint, "a forger's file, which must not be read in place of the fingerprint");
  const { exit, complete } = await machine.command("", "verify", "talk.jsonl", "--key", fingerprint);
  assert.deepEqual([exit, complete.length], [0, 3]);

  machine.project.write("bare.jsonl", await (await bob.export(GROUP, { ending: false })).text());
  assert.partialDeepStrictEqual(await machine.command("", "verify", "bare.jsonl", "--key", JSON.stringify(key)), {
    exit: 5,
    verified: false,
  });
});

test("the `verify` command reports that an export in an older format is too old", async () => {
  const exported = await (await alice.export(GROUP)).text();
  machine.project.write("older.jsonl", exported.replace('"version":4}\n', '"version":3}\n'));
  const { exit, verdict, headline } = await machine.command("", "verify", "older.jsonl", "--key", JSON.stringify(key));
  assert.deepEqual([exit, verdict, headline], [1, "failed", "This file is too old for this checker"]);
});

test("an endpoint that closes or moves right after a post keeps that post's checkpoint", async () => {
  const passphrase = "a long passphrase";
  const withoutCheckpoints = (url, init) =>
    String(url).endsWith("/Checkpoint") ? new Response(null, { status: 503 }) : fetch(url, init);
  for (const name of ["closer", "mover"]) {
    const place = { url: machine.url, name, store: machine.file(`${name}.db`) };
    const first = await Endpoint.open(place);
    // The second post falls into the pause that follows the first one's checkpoint.
    for (const text of ["one", "two"]) await first.send(bob.address, text);
    const moved = name === "mover" ? await first.transferOut(passphrase) : await first.close();
    const options = { ...place, fetch: withoutCheckpoints };
    await using next = await (moved
      ? Endpoint.transferIn(moved, passphrase, { ...options, store: machine.file("moved.db") })
      : Endpoint.open(options));
    const { coverage } = await verify(await next.export(bob.address), key);
    assert.deepEqual(
      coverage.map(({ signers }) => signers.length),
      [2, 2],
      name,
    );
  }
});

test("a timestamp verifies with the original key after a key rotation that the exporter has not seen", async () => {
  await operate(machine.url, "rotate-key", "--now");
  const file = await alice.export(GROUP);
  assert.notEqual(JSON.parse((await file.text()).split("\n").at(-2)).rotations, "");
  assert.ok((await verify(file, key)).existedBefore);
});

test("an export omits a timestamp whose signature is invalid", async (t) => {
  t.after(() => (intercept = undefined));
  intercept = async (url, init) => {
    const response = await fetch(url, init);
    const backdated = Buffer.from(await response.arrayBuffer())
      .toString("latin1")
      .replace(/\d{4}-/, "2000-");
    return new Response(Buffer.from(backdated, "latin1"), response);
  };
  const file = await alice.export(GROUP);
  assert.match(file.missing.join(), /not signed with the trusted key/);
  assert.partialDeepStrictEqual(await verify(file, key), { signaturesValid: true, existedBefore: undefined });
});

test("`export()` rejects invalid options", async () => {
  for (const options of [
    { confirm: ["agent:dave"] },
    { confirm: "agent:bob" },
    { timeoutMs: Infinity },
    { ending: false, confirm: true },
  ]) {
    await assert.rejects(alice.export(GROUP, options), { code: "invalid-options" });
  }
});

test("`export()` waits for an offline member only if asked to, and the wait can be aborted", async () => {
  await carol.close();
  const file = await alice.export(GROUP, { ...EVERYONE, confirm: ["agent:bob"] });
  assert.deepEqual(file.missing, []);
  assert.match(formatReport(await checkExport(file)), /no confirmation from carol/);
  await assert.rejects(alice.export(GROUP, { ...EVERYONE, signal: AbortSignal.timeout(100) }), {
    name: "TimeoutError",
  });
});

test("an excerpt contains only the requested posts, and verifies only with the `excerpt` option", async () => {
  for (const text of ["a secret", "an offer", "a yes", "another secret"]) await alice.send(bob.address, text);
  const { entries } = await alice.history(bob.address, { last: 4 });
  const { file, states } = await alice.excerpt(bob.address, { from: entries[1].position, to: entries[2].position });
  assert.doesNotMatch(await file.text(), /secret/);
  const result = await verify(file, key, { excerpt: true });
  assert.deepEqual(
    result.posts.map(({ hash }) => hash),
    [entries[1].hash, entries[2].hash],
  );
  assert.deepEqual(states, result.states);
  assert.deepEqual(
    states.map(({ state }) => state),
    ["active", "active"],
  );
  assert.equal((await checkExport(file, { key: await fingerprintOf(key) })).verdict, "open-ended");
  assert.partialDeepStrictEqual(await verify(file, key), { signaturesValid: false, line: 1, problem: "out-of-order" });
});

test("an excerpt that starts at the first post is still reported as an excerpt", async () => {
  const { file } = await alice.excerpt(GROUP, { from: 0, to: 0 });
  const { result, advice } = await checkExport(file, { key });
  assert.partialDeepStrictEqual(result, { isExcerpt: true, fromFirstPost: true });
  assert.match(advice[0], /left out/);
});

test("`excerpt()` rejects an invalid range, and fails if the Registry's timestamp is unavailable", async (t) => {
  for (const range of [undefined, { from: 0 }, { from: 1, to: 0 }, { from: -1, to: 0 }, { from: 0, to: 0.5 }])
    await assert.rejects(alice.excerpt(GROUP, range), { code: "invalid-options" });
  await assert.rejects(alice.excerpt(GROUP, { from: 0, to: 1e9 }), { code: "not-found" });
  intercept = async () => new Response(null, { status: 503 });
  t.after(() => (intercept = undefined));
  await assert.rejects(alice.excerpt(GROUP, { from: 0, to: 0 }), { code: "unavailable", retryable: true });
});

test("an offline export is vouched for only by the exporter, and lists what is missing", async () => {
  await machine.deployment.stop();
  const file = await alice.export(GROUP, { confirm: ["agent:bob"], timeoutMs: 50 });
  assert.match(file.missing.join(" "), /^agent:bob did not confirm in time. The Registry did not provide a timestamp/);
  assert.match(
    formatReport(await checkExport(file, { key })),
    /according to alice only.*When was this file created\? Not proven/s,
  );
});
