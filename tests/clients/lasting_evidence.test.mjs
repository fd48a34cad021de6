// Tests that evidence does not get worse (decision 0098), on simulated histories with real signatures and the real
// verifier. Needs no deployment.

import assert from "node:assert/strict";
import { test } from "node:test";
import { compare } from "../../target/client-package/dist/evidence/comparison.js";
import { formatReportChunks } from "../../target/client-package/dist/evidence/report_output.js";
import { checkExport, fileWarnings, formatReport } from "../../target/client-package/dist/verify.js";
import { chooseSeed, seededRandom } from "../support/random.mjs";
import { scaled } from "../support/scale.mjs";
import { Dispute, MEMBERS, nameOf, REGISTRY_KEY } from "../support/simulated_dispute.mjs";

const HOUR = 3_600;
const DAY = 24 * HOUR;
const [ANN, BEN] = MEMBERS;
const VERDICTS = ["verified", "open-ended", "has-warnings"];

const check = (lines) => checkExport(new Blob(lines.map((line) => `${line}\n`)), { key: REGISTRY_KEY });
const kindsOf = ({ messages }) => messages.map(({ marks }) => marks.map(({ kind }) => kind));
const warningsOf = ({ marks }) => marks.filter(({ isWarning }) => isWarning).map(({ kind }) => kind);
const isCovered = ({ result }, index) => result.coverage[index].signers.includes(result.posts[index].author);

/** Returns a dispute in which Ben has accepted Ann's offer an hour later, and each post's checkpoint. */
function agree() {
  const dispute = new Dispute();
  const checkpoints = [];
  const post = (author, context) => {
    const after = dispute.records.at(-1)?.hash ?? null;
    const record = dispute.certify(dispute.propose(dispute.write(author, { after, ...context })));
    checkpoints.push(dispute.checkpoint([record]));
    dispute.now += HOUR;
  };
  post(ANN);
  post(BEN);
  const heads = () => [
    ...MEMBERS.slice(1).map((one) => dispute.head("confirmation", one)),
    dispute.head("ending", ANN),
  ];
  return {
    dispute,
    checkpoints,
    post,
    exportNow: (options) => dispute.export({ checkpoints, heads: heads(), ...options }),
  };
}

test("an acceptance whose device is retired months later has no warning, and the report gives both dates", async () => {
  const { dispute, exportNow } = agree();
  assert.equal((await check(exportNow())).verdict, "verified");
  dispute.now += 130 * DAY;
  dispute.setState(BEN, "retired");
  const report = await check(exportNow());
  assert.deepEqual([report.verdict, kindsOf(report), report.messages[1].isRetired], ["open-ended", [[], []], false]);
  assert.match(report.advice[0], new RegExp(`^The device of ${nameOf(BEN)} was retired on 11 May 2027`));
  assert.match(formatReport(report), /^Message 2,.*\n.*\n.* Signed no later than 1 January 2027, 01:00:01 UTC/m);

  for (const options of [{}, { version: 4 }, { heads: undefined, version: 5 }]) {
    const uncovered = await check(exportNow({ checkpoints: [], ...options }));
    assert.deepEqual([uncovered.verdict, kindsOf(uncovered)], ["has-warnings", [[], ["inactive-signer"]]]);
    assert.equal(uncovered.messages[1].isRetired, true);
  }
});

test("a backdated reply marks only itself, with a note unless its own author contradicts it", async () => {
  for (const [minutes, kind, verdict] of [
    [1, "earlier-date", "verified"],
    [6, "date", "has-warnings"],
  ]) {
    const { dispute, post, exportNow } = agree();
    post(ANN, { at: (dispute.now - 2 * HOUR - minutes * 60) * 1_000 });
    const report = await check(exportNow());
    assert.deepEqual([report.verdict, kindsOf(report)], [verdict, [[], [], [kind]]]);
  }
});

test("a backdated confirmation marks no post", async () => {
  const { dispute, exportNow } = agree();
  const heads = [dispute.head("confirmation", BEN, 2, dispute.now - DAY), dispute.head("ending", ANN)];
  const report = await check(exportNow({ heads }));
  assert.deepEqual([report.verdict, kindsOf(report)], ["open-ended", [[], []]]);
});

test("an author cannot spoil their post in an excerpt by having its false `after` certified later", async () => {
  const { dispute, post, exportNow } = agree();
  const withheld = dispute.write(BEN);
  post(BEN, { after: withheld.hash, replyTo: withheld.hash });
  const marksOfReply = async () => kindsOf(await check(exportNow({ heads: undefined, from: 2 })))[0];
  assert.deepEqual(await marksOfReply(), ["left-out"]);
  dispute.certify(dispute.propose(withheld));
  assert.deepEqual(await marksOfReply(), ["left-out"]);
});

test("a thief's export with the victim's older confirmation gets a report, in which his own does not count", async () => {
  const { dispute, checkpoints, post } = agree();
  const confirmation = dispute.head("confirmation", ANN);
  dispute.setState(BEN, "retired");
  post(BEN);
  const report = await check(dispute.export({ checkpoints, heads: [confirmation, dispute.head("ending", BEN)] }));
  assert.deepEqual([report.verdict, kindsOf(report)], ["has-warnings", [[], [], ["inactive-signer"]]]);
  const { complete } = JSON.parse([...formatReportChunks(report, "json")].join(""));
  assert.deepEqual(
    complete.map(({ agent }) => agent),
    [`agent:${nameOf(ANN)}`],
  );
});

test("a comparison does not hide a retirement behind the green verdict of an older file", async () => {
  const { dispute, exportNow } = agree();
  const older = await check(exportNow());
  dispute.setState(BEN, "retired");
  const newer = await check(exportNow());
  assert.partialDeepStrictEqual(compare(older, newer), { main: 0, hasOtherWarnings: true });
  assert.equal(compare(newer, newer).hasOtherWarnings, false);
});

test("a member that the file's timestamp omits is a warning, even if every post is covered", async () => {
  const { dispute, exportNow } = agree();
  dispute.states[BEN] = { state: "unheard of" };
  const report = await check(exportNow());
  assert.deepEqual([fileWarnings(report), kindsOf(report)], [["inactive-signer"], [[], []]]);
});

/** Plays one random history, and yields after each step in which the endpoint exports. */
function* play(dispute, checkpoints, random) {
  const pick = (items) => items[random(items.length)];
  const some = (items) => items.filter(() => random(2) === 0);
  const unproposed = [];
  let proposed;
  let watermark = 0;
  const write = () => {
    const author = pick(MEMBERS);
    const hashes = dispute.records.map(({ hash }) => hash);
    const dates = [0, 0, 0, 0, -3 * HOUR, 3 * HOUR, 400 * DAY].map((offset) => (dispute.now + offset) * 1_000);
    const beforeLastPost = (dispute.records.at(-1)?.at ?? dates[0]) - 400_000;
    const announced = some(unproposed.filter((post) => post.author !== author)).map(({ hash }) => hash);
    // A liar's `after` is a post that may be certified later, or never.
    const after = (random(5) === 0 ? pick(unproposed)?.hash : random(3) > 0 ? hashes.at(-1) : pick(hashes)) ?? null;
    const context = {
      at: pick([...dates, beforeLastPost, beforeLastPost, beforeLastPost]),
      after,
      ...(announced.length > 0 && random(2) === 0 && { announced }),
      ...(after && random(4) === 0 && { replyTo: pick([after, ...hashes]) }),
    };
    unproposed.push(dispute.write(author, context, random(12) > 0 ? "Hello" : "pay \u202e001"));
  };
  const advance = () => {
    if (proposed === undefined) {
      // Posts cross, and those that are never chosen here are abandoned.
      if (unproposed.length === 0 || random(3) === 0) write();
      proposed = dispute.propose(unproposed.splice(random(unproposed.length), 1)[0]);
      return;
    }
    const absent = dispute.records.length > 0 && pick(MEMBERS.filter((one) => one !== proposed.author));
    dispute.certify(
      proposed,
      MEMBERS.filter((one) => one !== absent),
    );
    proposed = undefined;
    // Otherwise the Registry is down, and the next checkpoint lists this record too.
    if (random(4) === 0) return;
    checkpoints.push(dispute.checkpoint(dispute.records.slice(watermark)));
    watermark = dispute.records.length;
  };
  const steps = [
    ...Array(7).fill(advance),
    write,
    () => dispute.records.length > 0 && dispute.sign(pick(dispute.records), [pick(MEMBERS)]),
    () => dispute.setState(pick(MEMBERS), pick(["retired", "retired", "suspended", "unknown", "active"])),
    // Anyone can have the signatures that exist so far timestamped, and can leave out a member's state.
    () =>
      proposed &&
      checkpoints.push(dispute.checkpoint([...some(dispute.records), proposed], pick([MEMBERS, some(MEMBERS)]))),
  ];
  for (let step = 1; step <= 36; step += 1) {
    dispute.now += pick([2, 600, 2 * HOUR]);
    pick(steps)();
    if (step % 9 === 0 && dispute.records.length > 0) yield;
  }
}

/** Checks a report against what really happened. */
function assertTruthful(report, dispute, from, seen) {
  assert.ok(report.result?.signaturesValid, report.failureDetail);
  for (const [index, record] of dispute.records.slice(from).entries()) {
    const { signedBefore, signers } = report.result.coverage[index];
    if (signedBefore) assert.ok(Date.parse(signedBefore) > record.certifiedAt * 1_000, "a post was backdated");
    const [signedBy, storedBy] = report.messages[index].signers.split("Stored by");
    for (const member of MEMBERS) {
      const { since: retiredAt = Infinity } = dispute.states[member];
      if (retiredAt < Infinity) assert.ok(!storedBy.includes(nameOf(member)), "a retired device's vote counts");
      if (!(record.signatures[member]?.at > retiredAt)) continue;
      seen.add("a signature after a retirement");
      assert.ok(!signers.includes(`agent:${nameOf(member)}`) && !signedBy.includes(nameOf(member)), "it counts");
    }
    if (!(record.certifiedAt > dispute.states[record.author].since)) continue;
    seen.add(
      record.signatures[record.author].at > dispute.states[record.author].since ? "a thief's post" : "a late quorum",
    );
    assert.ok(warningsOf(report.messages[index]).includes("inactive-signer"), "it has no warning");
  }
  if (dispute.states.some(({ state }) => state !== "active")) assert.notEqual(report.verdict, "verified");
}

/** Checks that `fewer`, the same file with only some of its checkpoints, is no better than `report`. */
function assertNoBetter(fewer, report, seen) {
  assert.ok(VERDICTS.indexOf(fewer.verdict) >= VERDICTS.indexOf(report.verdict), "the verdict improved");
  if (fewer.verdict !== report.verdict) seen.add("a verdict that checkpoints improve");
  const lists = [[fileWarnings(report), fileWarnings(fewer)]];
  for (const [index, message] of report.messages.entries())
    lists.push([message, fewer.messages[index]].map(warningsOf));
  for (const [before, after] of lists)
    assert.ok(
      before.every((kind) => after.includes(kind)),
      "a warning vanished",
    );
}

/** Returns a copy of a file in which a checkpoint is forged or backdated under a new timestamp, or a line is cut. */
function tamper(lines, dispute, random) {
  const places = [...lines.keys()].filter((place) => lines[place].includes("export_checkpoint"));
  const place = places[random(places.length)];
  const edits = [
    [/"time":"2027/, '"time":"2026'],
    [/"signed":\[/, `"signed":["${"A".repeat(43)}",`],
    [/"since":(null|"[^"]+"),"state":"(retired|suspended|unknown)"/, '"since":null,"state":"active"'],
  ];
  const forged = lines[place]?.replace(...edits[random(edits.length)]);
  if (forged !== lines[place]) return dispute.timestamp(lines.with(place, forged).slice(0, -1));
  return lines.toSpliced(1 + random(lines.length - 1), 1);
}

test("a covered post never gets a warning later, and nothing that a retired key signs ever counts", async () => {
  const first = chooseSeed(1);
  const seen = new Set();
  for (let seed = first; seed < first + scaled(20); seed += 1) {
    const random = seededRandom(Math.imul(seed, 0x9e3779b1));
    const dispute = new Dispute();
    const checkpoints = [];
    /** The positions of the covered posts without a warning, in the exports and in the excerpts so far. */
    const files = [0, 1 + random(3)].map((from) => ({ from, clean: new Set() }));
    for (const _ of play(dispute, checkpoints, random)) {
      for (const { from, clean } of files.filter((file) => file.from < dispute.records.length)) {
        const confirm = (member) =>
          dispute.head(
            "confirmation",
            member,
            random(8) > 0 ? undefined : 1,
            dispute.now + (random(8) > 0 ? 0 : (random(3) - 1) * DAY),
          );
        const heads = from === 0 ? [...MEMBERS.slice(1).map(confirm), dispute.head("ending", 0)] : undefined;
        const lines = dispute.export({ checkpoints, heads, from });
        try {
          const report = await check(lines);
          assertTruthful(report, dispute, from, seen);
          for (const [index, message] of report.messages.entries()) {
            if (clean.has(index)) assert.deepEqual(warningsOf(message), [], `message ${index + 1} got worse`);
            const isRetired = dispute.states[dispute.records[from + index].author].since !== undefined;
            if (clean.has(index) && isRetired) seen.add(`a clean post of a retired device from ${Math.min(from, 1)}`);
            if (isCovered(report, index) && warningsOf(message).length === 0) clean.add(index);
          }
          const fewer = await check(dispute.export({ checkpoints: checkpoints.filter(() => random(2)), heads, from }));
          assertTruthful(fewer, dispute, from, seen);
          assertNoBetter(fewer, report, seen);
          assert.equal((await check(tamper(lines, dispute, random))).verdict, "failed");
        } catch (cause) {
          throw new Error(`seed ${seed}, in the file from position ${from}`, { cause });
        }
      }
    }
  }
  assert.equal(seen.size, 6, `the histories had only: ${[...seen].join("; ")}`);
});
