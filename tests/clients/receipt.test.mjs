// Attacks on the receipt of an approval, by a lying asker, a lying device and an outsider who edits the file.

import assert from "node:assert/strict";
import fs from "node:fs";
import { describe, test } from "node:test";
import {
  checkExport,
  checkFile,
  fingerprintOf,
  reportText,
  verifyApproval,
} from "../../target/client-package/dist/verify.js";
import { DANA, DEADLINE, QUOTE, quotePart, registry, Scene, TEXT } from "../support/approval_scene.mjs";
import { FakeRegistry, principalOf } from "../support/receipts.mjs";

const HONEST = `${DANA} approved “${TEXT}” for agent:shop`;
const scene = new Scene();
const honest = scene.receipt();

const verified = (receipt, files = [QUOTE]) => verifyApproval(receipt, { registryKey: registry.key, files });
const check = (receipt, files = [QUOTE]) => checkFile(new Blob([receipt]), { key: registry.key, files });

/** Asserts that a program gets an error, and that a reader sees none of the file's claims. */
async function assertInvalid(receipt, message) {
  await assert.rejects(verified(receipt), { name: "ConclaveError", code: "invalid-file", message });
  const report = await check(receipt);
  assert.equal(report.verdict, "failed");
  assert.doesNotMatch(reportText(report), /approved|dana|chairs/);
}

/** Asserts that the report is yellow, and returns its headline. */
async function warning(receipt, files) {
  const { verdict, headline, approval } = await check(receipt, files);
  assert.equal(verdict, "partial", headline);
  assert.notDeepEqual(approval.warnings, []);
  return headline;
}

describe("an honest receipt", () => {
  test("gives a program who approved what for whom", async () => {
    const { key: _, digest: __, ...file } = quotePart;
    assert.deepEqual(await verified(honest), {
      decision: "approved",
      asker: "agent:shop",
      by: `user:${DANA}`,
      device: scene.decider.address,
      deviceRegistered: "2026-11-03T09:00:00Z",
      key: "order-7",
      text: TEXT,
      input: { total: 1240 },
      reason: undefined,
      files: [file],
      filesMatch: true,
      confirmed: true,
      existedBefore: "2026-11-03T10:00:00Z",
      warnings: [],
    });
  });

  test("is green, and its report begins with one sentence and ends with what it does not show", async () => {
    const report = await check(honest);
    assert.deepEqual([report.verdict, reportText(report).split("\n")[0]], ["verified", HONEST]);
    assert.match(
      reportText(report),
      /Request:\n  \| Buy 3.*Input:.*"total": 1240.*It is exactly the supplied file "quote.pdf".*apps do not show:\n  \| order-7.*registered on 3 November 2026.*Not proven:.*withdrawal.*operator/s,
    );
  });

  test("of a rejection has its reason", async () => {
    const changes = { decision: { outcome: "rejected", reason: "Too dear" }, outcome: { outcome: "rejected" } };
    const receipt = scene.receipt(scene.posts(changes));
    const { decision, reason, warnings } = await verified(receipt);
    assert.deepEqual([decision, reason, warnings], ["rejected", "Too dear", []]);
    assert.equal((await check(receipt)).headline, HONEST.replace("approved", "rejected"));
  });

  test("survives changed line ends and UTF-16, and has room for the longest request", async () => {
    const longest = scene.receipt(scene.posts({ request: { text: "long ".repeat(6_400) } }));
    const { verdict, notes } = await check(Buffer.from(`\ufeff${longest.replaceAll("\n", "\r\n")}`, "utf16le"));
    assert.equal(verdict, "verified");
    assert.match(notes[0], /Harmless damage/);
  });

  test("is no export, and an export is no receipt", async () => {
    assert.equal((await checkExport(new Blob([honest]), { key: registry.key })).verdict, "failed");
    const exported = fs.readFileSync(new URL("../../www/verify/sample.jsonl", import.meta.url));
    await assert.rejects(verified(exported), { code: "invalid-file" });
  });
});

describe("a lying asker", () => {
  test("cannot use a decision for another request, or from another conversation", async () => {
    const [, decision] = scene.posts();
    const yacht = scene.request({ text: "Buy a yacht?" });
    await assertInvalid(scene.receipt([yacht, decision]), /for another request/);
    const accomplice = new Scene({ asker: scene.asker, decider: registry.program("mallory") });
    await assertInvalid(scene.receipt([yacht, accomplice.decision(yacht)]), /Line 4/);
  });

  test("cannot decide its own request", async () => {
    await assertInvalid(scene.receipt(scene.posts({ decision: { author: scene.asker } })), /its own request/);
    const twice = new Scene({ asker: registry.device(DANA) });
    assert.match(await warning(twice.receipt()), /but that user asked too$/);
  });

  test("cannot pass off an answer to an ordinary question, or a post in a group", async () => {
    for (const request of [{ key: undefined }, { answers: { enum: ["approve", "later"] } }])
      await assertInvalid(scene.receipt(scene.posts({ request })), /Line 3: it is not the kind of post/);
    await assertInvalid(new Scene({ others: [registry.program("third")] }).receipt(), /is a group/);
  });

  test("cannot turn a rejection into an approval by its outcome", async () => {
    const receipt = scene.receipt(scene.posts({ decision: { outcome: "rejected" } }));
    await assert.rejects(verified(receipt), { code: "disputed-receipt" });
    assert.match(await warning(receipt), /^\S+ rejected .* but the asker reports the request as approved$/);
  });

  test("cannot hide text in the request, its input, its key or a file's name", async () => {
    const hidden = "\u{e0041}\u202e";
    for (const request of [
      { text: `Buy a chair${hidden}` },
      { text: `Buy a chair${"\n".repeat(40)}and a yacht` },
      { input: { to: `DE12${hidden}` } },
      { input: { "tot\u0430l": 9 } },
      { key: `order${hidden}` },
      { files: [{ ...quotePart, name: `quote${hidden}.pdf` }] },
    ]) {
      const receipt = scene.receipt(scene.posts({ request }));
      assert.match(await warning(receipt), /approved the request below for agent:shop, but the text may mislead$/);
      assert.doesNotMatch(reportText(await check(receipt)), /[\u{e0041}\u202e]/u);
    }
  });

  test("cannot write into the first sentence, or pose as a line of the report", async () => {
    for (const text of [
      "Tea” and “a yacht",
      "Tea'' and a yacht",
      "Tea\nServer fingerprint: 0000",
      "שלם",
      "x".repeat(81),
    ]) {
      const report = await check(scene.receipt(scene.posts({ request: { text } })));
      assert.equal(report.headline, `${DANA} approved the request below for agent:shop`);
      assert.doesNotMatch(reportText(report), /^\s*Server fingerprint: 0000$/m);
    }
  });

  test("cannot name a file that the decider could not download", async () => {
    const receipt = scene.receipt(scene.posts({ request: { files: [{ ...quotePart, digest: "0".repeat(64) }] } }));
    assert.match(await warning(receipt), /could not open its file$/);
    assert.equal((await verified(receipt)).filesMatch, false);
  });
});

describe("a lying device", () => {
  test("is not Dana's because a card under a chosen name has her principalId", async () => {
    const principal = principalOf(DANA);
    for (const name of ["dana", scene.decider.address.slice("agent:".length)]) {
      const old = new Scene({ decider: registry.program(name, principal) });
      await assertInvalid(old.receipt(), /names the wrong user/);
      const unnamed = old.receipt(old.posts(), []);
      assert.equal((await verified(unnamed)).by, `agent:${name}`);
      assert.equal((await check(unnamed)).verdict, name === "dana" ? "verified" : "partial");
    }
  });

  test("cannot pass for another user or for a program by its user id", async () => {
    for (const [user, shown, verdict] of [
      ["d\u0430na@example.org", String.raw`User "d\u0430na@example.org"`, "partial"],
      [`${DANA}\u200b`, String.raw`User "dana@example.org\u200b"`, "partial"],
      [`${DANA} `, `User "${DANA} "`, "partial"],
      [`${DANA}" and "x`, String.raw`User "dana@example.org\" and \"x"`, "partial"],
      ["agent:boss", 'User "agent:boss"', "verified"],
    ]) {
      const other = new Scene({ decider: registry.device(user) });
      const report = await check(other.receipt(other.posts(), [user]));
      assert.ok(report.headline.startsWith(`${shown} approved `), report.headline);
      assert.deepEqual([report.verdict, report.approval.by], [verdict, `user:${user}`]);
    }
  });

  test("cannot write the outcome itself", async () => {
    await assertInvalid(scene.receipt(scene.posts({ outcome: { author: scene.decider } })), /not by the asker/);
  });

  test("does not count after the deadline, or after another device's decision", async () => {
    const other = scene.request().hash;
    const late = scene.posts({ decision: { at: DEADLINE + 1 } });
    for (const [posts, doubt] of [
      [late.slice(0, 2), /after the deadline$/],
      [scene.posts({ request: { deadline: 0 }, decision: { at: 0 } }).slice(0, 2), /after the deadline$/],
      [scene.posts({ outcome: { outcome: "expired", decision: null } }), /reports the request as expired$/],
      [scene.posts({ outcome: { outcome: "rejected", decision: other } }), /reports the request as rejected$/],
    ]) {
      await assert.rejects(verified(scene.receipt(posts)), { code: "disputed-receipt" });
      assert.match(await warning(scene.receipt(posts)), doubt);
    }
    assert.match(await warning(scene.receipt(late)), /after the deadline$/);
    const second = scene.receipt(scene.posts({ outcome: { decision: other } }));
    assert.match(await warning(second), /another decision counted$/);
    assert.equal((await verified(second)).confirmed, false);
  });

  test("cannot claim a time before it was registered", async () => {
    const report = await check(scene.receipt(scene.posts({ decision: { at: 1 } })));
    assert.equal(report.verdict, "partial");
    assert.match(reportText(report), /The decision: Its time is wrong/);
  });
});

describe("an outsider who edits the file and has it dated again", () => {
  const posts = scene.posts();

  test("cannot swap the user id, and gets no green without it", async () => {
    for (const users of [["eve@example.org"], ["Dana@example.org"], [DANA, "eve@example.org"]])
      await assertInvalid(scene.receipt(posts, users), /names the wrong user/);
    assert.match(await warning(scene.receipt(posts, [])), /^An unnamed user approved/);
    const replaced = new Scene({ decider: registry.device("a\ufffd") });
    await assertInvalid(replaced.receipt(replaced.posts(), ["a\ud800"]), /Line 1/);
  });

  test("gets no green without the outcome or the date", async () => {
    const dropped = scene.receipt(posts.slice(0, 2));
    assert.equal(await warning(dropped), `${HONEST}, but the asker has not confirmed it`);
    assert.equal((await verified(dropped)).confirmed, false);
    assert.match(await warning(scene.receipt(posts, [DANA], false)), /has no date$/);
  });

  test("cannot add another request's outcome, move a post or add one", async () => {
    const [request, decision, outcome] = posts;
    await assertInvalid(scene.receipt([request, decision, scene.posts()[2]]), /for another request/);
    await assertInvalid(scene.receipt([decision, request, outcome]), /Line 3/);
    await assertInvalid(scene.receipt([request, decision, outcome, outcome]), /at most three posts/);
    await assertInvalid(scene.receipt([request]), /cut short/);
  });

  test("cannot change the amount, or take the date of another file", async () => {
    const [request, ...rest] = posts;
    await assertInvalid(scene.receipt([{ line: request.line.replace("1,240", "9,240") }, ...rest]), /was changed/);
    const [lines, others] = [honest, scene.receipt()].map((text) => text.split("\n"));
    await assertInvalid(lines.with(5, others[5]).join("\n"), /dates other bytes/);
    await assertInvalid(honest.replace("T10:00:00Z", "T09:30:00Z"), /did not sign it/);
  });

  test("cannot bring another PDF, an extra one or none", async () => {
    const other = new File(["%PDF one yacht"], QUOTE.name);
    for (const [files, doubt] of [
      [[other], /a supplied file is not from this request$/],
      [[QUOTE, other], /a supplied file is not from this request$/],
      [[], /files are not compared yet$/],
    ]) {
      assert.match(await warning(honest, files), doubt);
      assert.equal((await verified(honest, files)).filesMatch, false);
    }
  });

  test("gains nothing from a Registry of their own", async () => {
    const own = new FakeRegistry();
    const forged = new Scene({ asker: own.program("shop"), decider: own.device(DANA) });
    const forgedPosts = forged.posts();
    const receipt = own.receipt(forged.conversation, forgedPosts, [DANA]);
    await assertInvalid(receipt, /server does not match/);
    await assertInvalid(forged.receipt(forgedPosts), /Line 2/);
    await assert.rejects(verifyApproval(receipt, {}), { code: "invalid-options", message: /`registryKey` is missing/ });
    const { verdict, headline } = await checkFile(new Blob([receipt]), { files: [QUOTE] });
    assert.deepEqual(
      [verdict, headline],
      ["intact", `This file says that ${HONEST}, but its server is not checked yet`],
    );
    assert.equal((await verifyApproval(honest, { registryKey: await fingerprintOf(registry.key) })).confirmed, true);
  });
});

test("any damage gives the typed error", async () => {
  const bytes = Buffer.from(honest);
  const lines = honest.split("\n");
  const headerEnd = lines[0].length;
  const places = Array.from(bytes.keys()).filter((at) => at % (at <= headerEnd ? 3 : 499) === 0);
  const damaged = [
    ...places.map((at) => bytes.with(at, bytes[at] ^ 1)),
    ...places.filter((at) => at % 5 === 0 && at < bytes.length - 1).map((at) => bytes.subarray(0, at)),
    ...[0, 1, 2, 3, 4, 5].flatMap((at) =>
      [[], ["null"], ["[".repeat(100_000)], [lines[at], lines[at]]].map((put) =>
        lines.toSpliced(at, 1, ...put).join("\n"),
      ),
    ),
    honest.replace('"rotations":""', '"rotations":"AAAA"'),
    honest.replace('"version":1', '"version":2'),
    honest + " ".repeat(1 << 20),
    Uint8Array.of(0xff, 0, 0xc0),
  ];
  for (const [index, receipt] of damaged.entries())
    await assert.rejects(verified(receipt), { code: "invalid-file" }, `damage ${index}`);
  await assert.rejects(verified(undefined), { code: "invalid-options" });
});
