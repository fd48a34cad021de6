// Tests the report on an excerpt: an honest receipt has no warnings, and cutting a history cannot hide a replaced post.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { scaled } from "../../../tests/support/scale.mjs";
import { withContext } from "../rules/content/post_context.ts";
import { buildReportMessages } from "./report_messages.ts";
import { computeVerdict } from "./report.ts";
import { formatTime } from "../rules/content/text.ts";
import { explainExport } from "./explain_export.ts";

const TIME = "2026-10-21T12:00:00Z";
const LEFT_OUT = "Earlier and later messages are left out, and can change what these mean.";
const SCOPE = `${LEFT_OUT} The messages shown were signed no later than ${formatTime(TIME)}, by the server's clock.`;

const hash = (number) => `pit_${String(number).padStart(43, "0")}`;
/** The hash of a post that was announced, but then replaced or withdrawn. */
const REPLACED = hash(99);

const memberOf = (name) => ({ agent: `agent:${name}`, agentId: `agt_${name}`, principalId: "prn_1", issuedAt: TIME });
const SHOP = memberOf("shop");
const ANN = { ...memberOf("laptop"), user: "user:ann" };
const EVE = memberOf("eve");
// The device's name and ids are taken from `crates/crypto/src/user.rs`.
const JOSE = {
  agent: "agent:u-aaaqeayeaudaocajbifqydiob4",
  agentId: "agt_AAECAwQFBgcICQoLDA0ODw",
  principalId: "prn_noeWwEfwqCxgsLPcNcukpw",
  issuedAt: TIME,
  user: "user:jos\u00e9@example.org",
};

/** Builds a history from posts given as an author and a context (or `null` for none). Post N has the hash `hash(N)`. */
function historyOf(...posts) {
  return posts.map(([{ agent }, context], position) => ({
    position,
    hash: hash(position + 1),
    author: agent,
    content:
      context === null
        ? [{ type: "text", text: "Hello" }]
        : withContext("Hello", { at: Date.parse(TIME), after: null, ...context }),
    actionSigners: [SHOP, ANN],
    durabilitySigners: [SHOP, ANN],
  }));
}

/** Returns the result of `verify` for the excerpt of `history` from position `from` to `to` inclusive. */
function excerptOf(history, from, to = history.length - 1, members = [SHOP, ANN]) {
  return {
    signaturesValid: true,
    isExcerpt: true,
    fromFirstPost: from === 0,
    existedBefore: TIME,
    members,
    anchors: [],
    coverage: [],
    completeness: [],
    states: members.map(({ agent }) => ({ agent, state: "active" })),
    posts: history.slice(from, to + 1).map((post, position) => ({ ...post, position })),
  };
}

const wholeExportOf = (history) => ({ ...excerptOf(history, 0), isExcerpt: false });

function report(result) {
  const explanation = explainExport(result, true);
  const kinds = explanation.messages.map(({ marks }) => marks.map(({ kind }) => kind));
  return { ...explanation, kinds, verdict: computeVerdict(explanation.findings) };
}

const REQUEST = [ANN, {}];
const PROPOSAL = [SHOP, { after: hash(1), replyTo: hash(1) }];
const YES = [ANN, { after: hash(2), replyTo: hash(2) }];

/** Returns the report on a proposal and the `replies` to it, without the request that led to the proposal. */
const receipt = (...replies) => report(excerptOf(historyOf(REQUEST, PROPOSAL, ...replies), 1));

for (const [name, context] of [
  ["was certified", { after: hash(2) }],
  ["was uncertified and followed an omitted post", { after: hash(1), announced: [hash(2)] }],
  ["was uncertified and the first post that the user saw", { after: null, announced: [hash(2)] }],
  ["followed posts that the user skipped", { after: hash(1) }],
]) {
  test(`an honest receipt is grey and its reply is unmarked if the proposal ${name}`, () => {
    const { verdict, headline, advice, kinds, messages } = receipt([ANN, { ...context, replyTo: hash(2) }]);
    assert.equal(verdict, "open-ended");
    assert.match(
      headline,
      /^These 2 messages, in this order, are signed by .*\bann\b.*, but the file is only an excerpt$/,
    );
    assert.deepEqual(advice, [SCOPE]);
    assert.deepEqual(kinds, [["left-out"], []]);
    assert.equal(messages[0].marks[0].text, "May answer a message that is not in this excerpt.");
    assert.equal(messages[1].repliesTo.title, "In reply to message 1, from shop");
  });
}

for (const [name, context, kinds, verdict] of [
  ["had not seen the proposal", { after: hash(1) }, ["crossed"], "open-ended"],
  [
    "quotes the omitted post that its `after` refers to",
    { after: hash(1), replyTo: hash(1) },
    ["crossed", "left-out"],
    "open-ended",
  ],
  ["has no context", null, ["no-context"], "open-ended"],
  ["quotes another omitted post", { after: hash(2), replyTo: hash(1) }, ["stray-reply"], "has-warnings"],
  [
    "quotes a replaced post",
    { after: hash(1), announced: [hash(2)], replyTo: REPLACED },
    ["stray-reply"],
    "has-warnings",
  ],
  ["had seen a replaced post", { after: hash(1), announced: [REPLACED] }, ["missing"], "has-warnings"],
  ["was shown a replaced post while typing", { after: hash(2), meanwhile: [REPLACED] }, ["missing"], "has-warnings"],
  // A warning here would appear only once the later post is certified, and would make an earlier excerpt's post worse.
  [
    "claims to follow and quote a later post",
    { after: hash(4), replyTo: hash(4) },
    ["crossed", "left-out"],
    "open-ended",
  ],
  ["was shown other posts", { after: hash(1), otherPosts: true }, ["other-posts"], "has-warnings"],
]) {
  test(`an excerpt's advice states its date and points to a reply that ${name}`, () => {
    const explained = receipt([ANN, context], [SHOP, { after: hash(3) }]);
    assert.deepEqual([explained.kinds[1], explained.verdict], [kinds, verdict]);
    assert.equal(explained.advice[0], SCOPE);
    assert.match(explained.advice[1], /the (note|warning) on message 2\b/);
  });
}

test("the headline vouches for the order only if every author has signed the last message", () => {
  const [BEN, ONE, TWO] = ["ben", "wes", "zoe"].map(memberOf);
  const members = [EVE, BEN, ONE, TWO];
  const [offer, yes] = historyOf([EVE, {}], [BEN, { after: hash(1) }]);
  const signedBy = (post, signers) => ({ ...post, actionSigners: signers, durabilitySigners: signers });
  const claimOf = (posts, isKeyTrusted = true) =>
    explainExport(excerptOf(posts, 0, posts.length - 1, members), isKeyTrusted).headline.split(", but ")[0];
  const afterEveLeft = [signedBy(offer, members), signedBy(yes, [BEN, ONE, TWO])];
  assert.equal(claimOf(afterEveLeft), "These 2 messages are signed by their authors, ben and eve");
  assert.equal(claimOf(afterEveLeft, false), "These 2 messages are signed in the name of ben and eve");
  assert.equal(
    claimOf([signedBy(offer, members), signedBy(yes, [BEN, EVE, ONE])]),
    "These 2 messages, in this order, are signed by ben and eve",
  );
  assert.equal(claimOf([signedBy(offer, members)]), "This message is signed by its author, eve");
});

test("the headline names every author of a large group", () => {
  const members = ["abe", "bea", "cem", "dan", "eve", "fay"].map(memberOf);
  const posts = historyOf(...members.slice(0, 5).map((member) => [member, {}]));
  const history = posts.map((post) => ({ ...post, actionSigners: members }));
  assert.match(report(excerptOf(history, 0, 4, members)).headline, /signed by abe, bea, cem, dan and eve, but/);
});

test("a receipt is grey if the user's id has an accent, and explains the code that stands for it", () => {
  const history = historyOf([JOSE, {}], PROPOSAL, [JOSE, YES[1]]);
  const { verdict, headline, remarks } = report(excerptOf(history, 1, 2, [SHOP, JOSE]));
  assert.equal(verdict, "open-ended");
  assert.ok(headline.includes(String.raw`user "jos\u00e9@example.org"`), headline);
  assert.match(
    remarks.join(),
    /never a plain letter from A to Z, even if it looks like one\. \\u00e9 stands for “é”\.$/,
  );
});

test("a receipt is yellow if one member's id could pass for another's", () => {
  const members = [SHOP, JOSE, { ...EVE, user: "user:jose@example.org" }];
  const { verdict, headline } = report(excerptOf(historyOf(REQUEST, PROPOSAL, YES), 1, 2, members));
  assert.equal(verdict, "has-warnings");
  assert.match(headline, /it is not clear who took part$/);
});

test("an excerpt's messages are marked `left-out` until the first change of author", () => {
  const history = historyOf(REQUEST, [SHOP, { after: hash(1) }], [SHOP, null], [ANN, { after: hash(3) }]);
  assert.deepEqual(report(excerptOf(history, 1)).kinds, [["left-out"], ["left-out"], []]);
  assert.deepEqual(report(excerptOf(history, 1, 2)).kinds, [["left-out"], ["left-out"]]);
});

test("the order finding for a receipt does not suggest that messages crossed", () => {
  const { details } = receipt(YES).findings.find(({ topic }) => topic === "order");
  assert.doesNotMatch(details.join(" "), /cross|slip/);
});

test("an excerpt that starts at the first post is still grey, but has no `left-out` note", () => {
  const { verdict, headline, advice, kinds, findings } = report(excerptOf(historyOf(REQUEST, PROPOSAL, YES), 0));
  assert.deepEqual([verdict, advice, kinds], ["open-ended", [SCOPE], [[], [], []]]);
  assert.match(headline, /, but the file is only an excerpt$/);
  assert.match(findings[0].answer, /it is an excerpt$/);
});

test("relabelling a full export as an excerpt does not remove its warnings", () => {
  const history = historyOf(REQUEST, [SHOP, { after: REPLACED, replyTo: REPLACED }]);
  for (const result of [wholeExportOf(history), excerptOf(history, 0)]) {
    const { verdict, kinds } = report(result);
    assert.deepEqual([verdict, kinds], ["has-warnings", [[], ["missing", "stray-reply"]]]);
  }
});

test("the advice notes that a member who signed nothing in an excerpt may never have joined", () => {
  const history = historyOf(REQUEST, PROPOSAL, YES);
  const adviceFrom = (from) => report(excerptOf(history, from, 2, [SHOP, ANN, EVE])).advice;
  assert.deepEqual(adviceFrom(1), [
    `${SCOPE} No message here is signed by eve, who may never have joined the conversation.`,
  ]);
  assert.deepEqual(adviceFrom(0), [SCOPE]);
});

test("a single-post proof from version 0.7.0 gets a yellow verdict because it has no timestamp", () => {
  const proof = { ...excerptOf(historyOf(REQUEST, PROPOSAL), 1), existedBefore: undefined, states: [] };
  assert.equal(report(proof).verdict, "has-warnings");
});

/**
 * Generates the post at `position` in a history of `length` posts. Any post can list or quote any other, including one
 * that was replaced. The `after` of an honest author is an earlier certified post, but Eve's can be anything.
 */
function arbitraryPost(position, length) {
  const certified = Array.from({ length }, (_, index) => hash(index + 1));
  const others = [...certified.toSpliced(position, 1), REPLACED, hash(98)];
  return fc.constantFrom(SHOP, ANN, EVE).chain((author) => {
    const context = fc
      .record({
        after: fc.constantFrom(null, ...(author === EVE ? others : certified.slice(0, position))),
        listed: fc.shuffledSubarray(others, { maxLength: 2 }),
        announcedCount: fc.nat(2),
        replyTo: fc.constantFrom(undefined, ...others),
        otherPosts: fc.option(fc.constant(undefined), { nil: true }),
      })
      .map(({ listed, announcedCount, ...fields }) =>
        fields.otherPosts
          ? fields
          : { ...fields, announced: listed.slice(0, announcedCount), meanwhile: listed.slice(announcedCount) },
      );
    return fc.tuple(fc.constant(author), fc.option(context));
  });
}

const arbitraryPosts = fc
  .integer({ min: 2, max: 5 })
  .chain((length) => fc.tuple(...Array.from({ length }, (_, position) => arbitraryPost(position, length))));

const orderWarningsOf = (result) =>
  buildReportMessages(result).map(({ marks }) =>
    marks.filter(({ topic, isWarning }) => topic === "order" && isWarning).map(({ kind }) => kind),
  );

test("excerpting a history never removes an order warning from an honest author's message", async () => {
  const keepsWarnings = fc.property(arbitraryPosts, (posts) => {
    const history = historyOf(...posts);
    const uncut = orderWarningsOf(wholeExportOf(history));
    for (let from = 0; from < history.length; from++) {
      for (let to = from; to < history.length; to++) {
        for (const [index, kept] of orderWarningsOf(excerptOf(history, from, to)).entries()) {
          const position = from + index;
          if (history[position].author === EVE.agent) continue;
          const lost = uncut[position].filter((kind) => !kept.includes(kind));
          assert.deepEqual(lost, [], `the cut from ${from} to ${to} removes a warning at position ${position}`);
        }
      }
    }
  });
  await fc.assert(keepsWarnings, { numRuns: scaled(1000) });
});
