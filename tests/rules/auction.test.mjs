// Tests the rules of examples/auction: which posts are bids, and which bid wins.

import assert from "node:assert/strict";
import { test } from "node:test";
import { POSTS_MAX, readBid, winningBid } from "../../examples/auction/rules.ts";
import { readContent } from "../../web-client/ts/rules/content/read.ts";

const TERMS = { bidders: [], closesAt: 1_000, graceEndsAt: 2_000 };

function judge(text, change = {}, ...otherParts) {
  const content = readContent([{ type: "text", text }, ...otherParts]);
  return readBid({ content, time: TERMS.closesAt, position: POSTS_MAX - 1, ...change }, TERMS);
}

test("a bid may have any case, spacing or closing punctuation", () => {
  for (const text of ["Bid 150", "bid 150", " BID  150 \n", "bid\u00a0150", "Bid: 150.", "bid150!"])
    assert.equal(judge(text).amount, 150, text);
});

test("a post with an unclear amount or a condition is refused with instructions", () => {
  const texts = ["150", "bid", "bid 0", "bid -5", "bid 1,500", "bid 1.50", "bid 1 500", "bid 1234567890", "bid 150?"];
  for (const text of [...texts, "bid 150\nif it is red", "I do not bid 150"])
    assert.match(judge(text).refusal, /^That is not a bid\. .*"bid 150"/, text);
  assert.match(judge("bid 150", {}, { type: "data", value: { unit: "cents" } }).refusal, /^That is not a bid/);
});

test("a bid is refused if it is late, has no arrival time, or follows too many posts", () => {
  assert.match(judge("bid 150", { time: TERMS.closesAt + 1 }).refusal, /^Bidding closed/);
  assert.match(judge("bid 150", { time: undefined }).refusal, /cannot tell when/);
  assert.match(judge("bid 150", { position: POSTS_MAX }).refusal, /takes no more bids/);
});

test("the highest certified bid wins, and a tie goes to the earlier one", () => {
  const earlier = { amount: 120, time: 2 };
  const winner = winningBid([
    { certified: [{ amount: 120, time: 3 }], awaited: [{ amount: 500, time: 1 }] },
    { certified: [{ amount: 90, time: 1 }, earlier], awaited: [] },
  ]);
  assert.equal(winner, earlier);
});
