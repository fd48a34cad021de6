// Tests the posts that `Approvals` writes with the starter's wording.

import assert from "node:assert/strict";
import { test } from "node:test";
import { WORDING } from "../../apps/cli/init/templates/chat/worker/wording.ts";
import {
  hasWarnings,
  invalidTermsReply,
  noticePost,
  outcomePost,
  proposalPost,
  toReason,
} from "../../web-client/ts/cloudflare/approvals/rules/posts.ts";
import { checkWording } from "../../web-client/ts/cloudflare/approvals/rules/wording.ts";

const PROPOSAL = { action: "order", terms: { item: "tea" } };
const PERSIAN = "بازپرداخت \u200eریال\u00a0۱٬۲۳۵";
const DESCRIPTIONS = ["Order tea", PERSIAN, "החזר 20 מתוך 30", "طلب 2 3", "Заказать чай"];
const TEXTS = Object.values(WORDING).filter((text) => typeof text === "string");
const orderWith = (fields) => ({ id: "pit_1", description: "Order tea", status: "failed", reason: "", ...fields });

test("an outcome starts with its status, and ends with its reason", () => {
  assert.equal(outcomePost(WORDING, orderWith({ reason: "Sold out." }))[0].text, "Failed: Order tea\nSold out.");
});

test("none of the starter's texts has a warning", () => {
  for (const text of TEXTS) assert.ok(!hasWarnings([{ type: "text", text }]), text);
});

for (const description of DESCRIPTIONS)
  test(`no post about "${description}" has a warning or loses the description`, () => {
    const posts = [
      proposalPost(WORDING, description, PROPOSAL),
      proposalPost(WORDING, description, PROPOSAL, WORDING.proposedAgain),
      noticePost(WORDING, orderWith({ description, status: "approved" }), "waiting"),
      noticePost(WORDING, orderWith({ description, status: "running" }), "delayed"),
      ...Object.keys(WORDING.statuses).flatMap((status) =>
        ["", PERSIAN, ...TEXTS].map((reason) => outcomePost(WORDING, orderWith({ description, status, reason }))),
      ),
    ];
    for (const post of posts) assert.ok(!hasWarnings(post) && post[0].text.includes(description), post[0].text);
  });

test("a failure's message is withheld if it would give the outcome a warning", () => {
  for (const reason of ["No iPhone\u044b left", "Pay \u202e001", `a${"\n".repeat(200)}b`])
    assert.equal(outcomePost(WORDING, orderWith({ reason }))[0].text, `Failed: Order tea\n${WORDING.reasonWithheld}`);
});

test("a long message is shortened without leaving half an emoji", () => {
  assert.equal(toReason(`${"a".repeat(499)}😀`), `${"a".repeat(499)}\ufffd`);
});

test("a schema's message is quoted unless it would give the reply a warning", () => {
  const replyTo = (message) => invalidTermsReply(WORDING, [{ term: "euros", message }]);
  assert.match(replyTo("Write a number"), /\neuros: Write a number$/);
  assert.equal(replyTo("Received iPhone\u044b"), WORDING.invalidTerms([]));
});

test("a description is not proposed if it is blank, has two lines or has a warning", () => {
  for (const description of [" ", "Order tea\nand a yacht", "Order a p\u0430zza"])
    assert.equal(proposalPost(WORDING, description, PROPOSAL), undefined);
});

test("incomplete wording is rejected with the names of the missing texts", () => {
  checkWording(WORDING);
  assert.throws(() => checkWording({ ...WORDING, busy: undefined, expired: "" }), /lacks expired, busy$/);
});
