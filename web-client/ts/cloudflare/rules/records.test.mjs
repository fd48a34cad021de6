import assert from "node:assert/strict";
import { test } from "node:test";
import { dueAfterPost, NOTHING_RECORDED, openVolume, recordGapMs, recordName, VOLUME_MAX } from "./records.ts";

test("the first post after a pause is due in a second", () => {
  assert.equal(dueAfterPost({ dueAt: Infinity, notBefore: 5_000 }, 60_000), 61_000);
});

test("a post brings a distant retry forward, but not into the gap after the last attempt", () => {
  assert.equal(dueAfterPost({ dueAt: 9e9, notBefore: 5_000 }, 0), 5_000);
});

test("a flood of 1,000 posts in 100 seconds gives a few records, the last of which has every post", () => {
  let row = { dueAt: Infinity, notBefore: 0 };
  const lengths = [];
  for (let now = 0, posts = 0; now < 200_000; now += 100) {
    if (posts < 1_000) {
      posts += 1;
      row = { ...row, dueAt: dueAfterPost(row, now) };
    }
    if (row.dueAt > now) continue;
    lengths.push(posts);
    row = { dueAt: Infinity, notBefore: now + recordGapMs({ ...NOTHING_RECORDED, posts }) };
  }
  assert.deepEqual([lengths[0], lengths.length, lengths.at(-1)], [11, 7, 1_000]);
});

test("a new post starts an overlapping volume once the current one is full of posts or of bytes", () => {
  const open = (change, total) => openVolume({ ...NOTHING_RECORDED, ...change }, total);
  assert.deepEqual(open({ posts: 999, volumeBytes: 7 }, 1_005), { from: 0, end: 999, bytes: 7 });
  assert.deepEqual(open({ posts: 1_000 }, 1_001), { from: 980, end: 1_000, bytes: 0 });
  assert.equal(open({ posts: 100, volumeBytes: VOLUME_MAX.bytes }, 101).from, 80);
  assert.equal(open({ posts: 1_000 }, 1_000).from, 0, "a late attachment needs no new volume");
  assert.equal(open({ posts: 5, volumeBytes: VOLUME_MAX.bytes }, 6).from, 1, "a volume always advances");
});

test("a name sorts by its first post, and never has the form that 0.9.0 gave", () => {
  const name = recordName("cnv_c", 980, `rch_${"0".repeat(43)}`);
  assert.match(name, /^cnv_c\/00000980-rch_0+\.jsonl$/);
  assert.doesNotMatch(name, /-[0-9a-f]{32}(-warnings)?\.jsonl$/);
});
