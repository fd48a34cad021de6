// Tests which threads the list has, and their order.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../../target/client-package/dist/index.js";
import { newThread } from "../../target/client-package/dist/rules/messages/stored.js";
import { addressOf } from "../../target/client-package/dist/rules/threads/address.js";
import { newestFirst } from "../../target/client-package/dist/rules/threads/order.js";
import { Overview } from "../../target/client-package/dist/rules/threads/overview.js";

const GROUP = "group:ann,ben,me-laptop";
const DEAL = { members: ["user:kim", "user:lee", "user:me"], subject: "deal" };
const pairWith = (user) => ({ members: [user, "user:me"], subject: null });
const PARTIES = new Map(["kim", "lee", "me"].map((name) => [`agent:${name}-phone`, `user:${name}`]));

/** The record of a thread whose one message has this time. */
function record(name, time, fields) {
  const empty = newThread("id", name);
  return { ...empty, graph: { ...empty.graph, count: 1 }, time, ...fields };
}

/** `times` has each conversation, with the time of its newest plain post. */
function listed(times, records = [], more = {}) {
  const inventory = {
    conversations: Object.keys(times).map((address) => ({ address, posts: 1 })),
    state: { posts: [], quotas: [] },
    ...{ outgoing: [], invitations: [], contacts: [], fullSenders: [], ...more },
  };
  const overview = new Overview(inventory, "agent:me-laptop", "user:me", PARTIES);
  return newestFirst(overview, records, (address) => ({ time: times[address] })).map(({ address }) => address);
}

test("a thread is placed by its newest message, plain post or waiting post", () => {
  const [times, records] = [{ [GROUP]: 3, "agent:kim-phone": 1 }, [record(pairWith("user:kim"), 2), record(DEAL, 4)]];
  const deal = addressOf(DEAL, "user:me");
  assert.deepEqual(listed(times, records), [deal, GROUP, "user:kim"]);
  assert.deepEqual(listed({ ...times, "agent:kim-phone": 5 }, records), ["user:kim", deal, GROUP]);
  const outgoing = [{ to: GROUP, order: 6, content: withContext("hi", { at: 6, after: null }) }];
  assert.deepEqual(listed(times, records, { outgoing }), [GROUP, deal, "user:kim"]);
});

test("only a thread without a message is placed by anything but its time", () => {
  const invitations = ["agent:kim-phone", "agent:lee-phone"].map((address) => ({ address, isWaiting: true }));
  const records = [record(pairWith("user:kim"), 1, { incoming: 5 }), record(pairWith("user:ann"), 2)];
  assert.deepEqual(listed({ [GROUP]: undefined }, records, { invitations }), [
    "user:lee",
    "user:ann",
    "user:kim",
    GROUP,
  ]);
});

test("a conversation that only carries other threads, the own user and a discarded message make no thread", () => {
  const discarded = { ...newThread("id", pairWith("user:lee")), time: 3 };
  assert.deepEqual(listed({ "agent:kim-phone": undefined, "agent:me-phone": 2 }, [discarded]), []);
});

test("blocking hides the pair's threads, and a larger one until the own user has written in it", () => {
  const contacts = [{ agent: "agent:kim-phone", standing: "blocked" }];
  const pairs = [record(pairWith("user:kim"), 1), record({ ...pairWith("user:kim"), subject: "deal" }, 2)];
  assert.deepEqual(listed({}, [...pairs, record(DEAL, 3)], { contacts }), [addressOf(DEAL, "user:me")]);
  for (const invitedBy of ["agent:kim-phone", "agent:lee-phone"])
    assert.deepEqual(listed({}, [record(DEAL, 3, { invitedBy })], { contacts }), []);
});
