// Tests the conversation list and invitations from strangers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../../target/client-package/dist/node.js";
import { conversation, conversations } from "../../target/client-package/dist/app.js";
import { groupAddress, loadSummaries, viewSuite, watchView, watchList } from "../support/views.mjs";

const { open } = viewSuite();

test("the conversation list is sorted newest first, regardless of read state and claimed post times", async () => {
  const nora = await open("nora");
  const vera = await open("vera");
  const tina = await open("tina");
  const pete = await open("pete");
  for (const { address } of [vera, tina, pete]) await nora.accept(address);
  const order = async (endpoint) => (await loadSummaries(endpoint)).map(({ last }) => last.text);
  const receive = async (from, content, count) => {
    const reader = watchView(conversation(nora, from.address));
    await from.send(nora.address, content);
    await reader.when("the post", ({ rows }) => rows.filter(({ entry }) => entry).length === count);
    await loadSummaries(nora);
    return reader;
  };
  await receive(vera, withContext("from the future", { at: vera.now() + 240_000, after: null }), 1);
  await receive(pete, "plain, unread", 1);
  await (await receive(tina, "plain, read", 1)).markRead();
  assert.deepEqual(await order(nora), ["plain, read", "plain, unread", "from the future"]);

  await nora.send(vera.address, "own and plain");
  await conversation(nora, pete.address).markRead((await conversation(nora, pete.address).load()).rows);
  const expected = ["own and plain", "plain, read", "plain, unread"];
  assert.deepEqual(await order(nora), expected);
  await nora.close();
  assert.deepEqual(await order(await open("nora")), expected);
});

test("a stranger's invitation can be previewed, accepted and blocked", async () => {
  const frank = await open("frank");
  const grace = await open("grace", { accept: "none" });
  const list = watchList(grace);
  const reader = watchView(conversation(grace, "agent:frank"));
  await conversation(frank, "agent:grace").send("may I?");
  await list.when("the invitation", ([first]) => first?.isInvitation);
  const { invitation } = await reader.when("the preview", ({ invitation }) => invitation?.preview);
  assert.deepEqual(invitation, { from: "agent:frank", isWaiting: true, preview: "may I?" });
  await reader.accept();
  assert.equal((await reader.shows("may I? certified")).invitation, undefined);
  await reader.block();
  await list.when("an empty list", ({ length }) => length === 0);
  await reader.when("the block", ({ isBlocked }) => isBlocked);
  assert.deepEqual((await conversations(grace).load()).blocked, [
    { address: "agent:frank", sharedAddress: "group:frank,grace", member: "agent:frank" },
  ]);
  await reader.accept();
  await reader.when("the end of the block", ({ isBlocked }) => !isBlocked);
  await list.when("the line", ({ length }) => length === 1);
});

test("`block()` in a group blocks only the stranger who sent the invitation", async () => {
  const pushy = await open("pushy");
  const picky = await open("picky", { accept: "none" });
  await open("third");
  const group = "group:picky,pushy,third";
  await assert.rejects(conversation(picky, group).block(), { code: "invalid-address" });
  await conversation(pushy, group).send("join us");
  const view = watchView(conversation(picky, group));
  await view.when("the invitation", ({ invitation }) => invitation);
  await view.block();
  assert.deepEqual(
    (await picky.contacts()).map(({ agent, contactStatus }) => [agent, contactStatus]),
    [["agent:pushy", "blocked"]],
  );
  await view.when("the end of the invitation", ({ invitation }) => !invitation);
});

test("a view reports `isFull` when a stranger exceeds the quota, and resumes after `accept()`", async () => {
  const verbose = await open("verbose");
  const thrifty = await open("thrifty", { quotaBytes: { stranger: 60_000 } });
  const reader = watchView(conversation(thrifty, "agent:verbose"));
  for (const letter of "abcd") await conversation(verbose, "agent:thrifty").send(letter.repeat(20_000));
  await reader.when("the used-up quota", ({ isFull }) => isFull);
  await reader.accept();
  await reader.when("all posts", ({ isFull, rows }) => !isFull && rows.filter(({ entry }) => entry).length === 4);
});

test("an open conversation list shows an automatically admitted invitation that has no post yet", async () => {
  const [clerk, ...agents] = await Promise.all(["v", "w", "x", "y", "z"].map((name) => open(`unposted-${name}`)));
  // A post cannot be sent without the topic's secret, which only the two members with the lowest ids can create. The
  // signers of a certificate reveal the order of the ids.
  await clerk.send(groupAddress(clerk, ...agents), "line up");
  const [{ actionSigners }] = (await clerk.history(groupAddress(clerk, ...agents))).entries;
  const [first, second, author, reader] = actionSigners.flatMap(({ agent }) =>
    agents.filter(({ address }) => address === agent),
  );
  await reader.settled();
  await Promise.all([first.close(), second.close()]);
  const list = watchList(reader);
  await list.when("the first group", (lines) => lines.length === 1);
  await author.send(groupAddress(...agents), "hello", { until: "stored" });
  const [{ isInvitation, last }] = await list.when("the invitation", (lines) => lines.length === 2);
  assert.deepEqual([isInvitation, last], [true, undefined]);
});

test("a stranger's group sorts last, and after a block is hidden and unsigned until the endpoint posts to it", async () => {
  const [ann, ben, eve] = await Promise.all(["ann", "ben", "eve"].map((name) => open(name)));
  const group = groupAddress(ann, ben, eve);
  await conversation(ann, ben.address).send("hello");
  await eve.send(group, "buy now");
  await ben.send(group, "who is this?");
  const list = watchList(ann);
  const orderWhen = async (what, holds) =>
    (await list.when(what, (lines) => lines.some((line) => line.address === group && holds(line)))).map(
      ({ address }) => address,
    );
  assert.deepEqual(await orderWhen("both posts", ({ unread }) => unread === 2), [ben.address, group]);
  const view = watchView(conversation(ann, group));
  await view.block();
  await view.when("the block", ({ isBlocked, isHidden, rows }) => isBlocked && isHidden && rows.length === 0);
  await list.when("only the known conversation", (lines) => lines.length === 1);
  await eve.send(group, "last chance", { until: "stored" });
  await watchView(conversation(ben, group)).when("the post", ({ rows }) => rows.length === 3);
  await Promise.all([ben, ann].map((endpoint) => endpoint.settled({ quietMs: 0 })));
  assert.deepEqual((await eve.waitingFor(group)).members.includes(ann.address), true);
  assert.equal((await ann.history(group)).total, 2);
  const declined = async () => (await ann.conversations()).flatMap((one) => (one.isDeclined ? one.address : []));
  // Ann's own group is not an invitation, although it includes Eve and its first post is unsigned.
  const away = await open("away");
  await away.close();
  await ann.accept(eve.address);
  await view.when("the invitation again", ({ invitation, isHidden }) => invitation && !isHidden);
  await ann.send(groupAddress(ann, away, eve), "my group", { until: "stored" });
  await view.block();
  assert.deepEqual(await declined(), [group]);
  await ann.send(group, "leave us alone");
  assert.equal((await orderWhen("her answer", ({ last }) => last.mine && last.entry))[0], group);
  assert.deepEqual(await declined(), []);
});
