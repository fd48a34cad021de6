// Tests `enablePush` and `disablePush` against a deployment. A local server stands in for the webhooks and the
// browser's push service.

import assert from "node:assert/strict";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { addressWith, conversation, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { handlePush } from "../../target/client-package/dist/service_worker.js";
import { Deployment } from "../support/deployment.mjs";
import { OPERATOR, postCommand } from "../support/operator.mjs";
import { PushReceiver } from "../support/push.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

let receiver, deployment, friend, witness, witnessHook;

const open = (name, options) =>
  Endpoint.open({ url: deployment.url, name, store: ":memory:", credential: PROGRAM_KEY, ...options });
const settled = (endpoint) => endpoint.settled({ quietMs: 0 });

before(async () => {
  receiver = await PushReceiver.start();
  deployment = await Deployment.start({ shards: 1, variables: { ...WITH_USERS, ...OPERATOR, ...receiver.variables } });
  [friend, witness, witnessHook] = [await open("friend"), await open("witness"), receiver.webhook()];
  await witness.accept(friend.address);
  await witness.enablePush({ url: witnessHook.url });
});
after(async () => {
  await Promise.all([friend?.close(), witness?.close()]);
  await Promise.all([deployment?.stop(), receiver?.stop()]);
});

/** Sends a new post and waits for its push, so that any pushes for earlier envelopes have been processed. */
async function laterPush() {
  const count = witnessHook.received.length;
  await friend.send(witness.address, "later");
  await until("the witness's push", () => witnessHook.received.length > count);
}

/**
 * Creates a fake browser whose push subscriptions point to `receiver`. `made` lists the subscriptions that it has
 * created.
 */
function browser() {
  const made = [];
  let current = null;
  const subscribe = async (options) => {
    if (current !== null) return current;
    const target = made[made.push(receiver.subscription()) - 1];
    return (current = {
      options,
      endpoint: target.endpoint,
      getKey: (name) => target[name],
      unsubscribe: async () => (current = null),
    });
  };
  const registration = {
    scope: "https://app.example/chat/",
    pushManager: { getSubscription: async () => current, subscribe },
  };
  return { made, target: { registration, title: "New message", navigate: "inbox" } };
}

test("a push is sent for a contact's post, but not for own posts, votes, strangers or blocked agents", async () => {
  await using person = await open("person");
  await using stranger = await open("stranger");
  const { made, target } = browser();
  await person.enablePush(target);
  assert.equal(person.state.push.state, "on");

  await stranger.send(person.address, "from a stranger");
  await person.send(friend.address, "an own post, which the friend signs and votes for");
  await person.send(stranger.address, "known for a moment");
  await settled(person);
  await person.block(stranger.address);
  await settled(person);
  stranger.send(person.address, "blocked").catch(() => undefined);
  await until("the blocked agent's notice", () => stranger.state.posts.some(({ stage }) => stage !== "recorded"));
  await settled(stranger);
  await laterPush();
  assert.deepEqual(made[0].payloads, []);

  await friend.send(person.address, "from a contact");
  await until("a push", () => made[0].received.length > 0);
  const notification = { title: "New message", navigate: "https://app.example/chat/inbox" };
  assert.deepEqual(made[0].payloads, [{ web_push: 8030, mutable: true, notification }]);
});

test("a group with a blocked member sends pushes again once it is unmuted, and none once it is hidden", async () => {
  await using person = await open("member");
  await using pest = await open("pest");
  const { made, target } = browser();
  await person.enablePush(target);
  const group = "group:friend,member,pest";
  await person.send(group, "hello");
  const view = conversation(person, group);
  /** Returns how many pushes the person has received after a post that follows `change`. */
  async function pushesAfter(change) {
    await change;
    await settled(person);
    await friend.send(group, "news");
    await laterPush();
    return made[0].received.length;
  }
  assert.deepEqual([await pushesAfter(person.block(pest.address)), (await view.load()).isMuted], [0, true]);
  assert.equal(await pushesAfter(view.hide()), 0);
  await view.unhide();
  await pushesAfter(view.unmute());
  await until("a push", () => made[0].received.length > 0);
});

test("an offline user gets a push for a post from a known user's new device, but not a stranger's", async (t) => {
  const folder = await mkdtempDisposable(path.join(tmpdir(), "conclave-push-"));
  t.after(() => folder.remove());
  const placeOf = async (user, store) => ({
    url: deployment.url,
    store: path.join(folder.path, store),
    credential: await loginToken(user),
  });
  const { made, target } = browser();
  const showing = new Map();
  globalThis.clients = { matchAll: async () => [] };
  globalThis.registration = {
    ...target.registration,
    getNotifications: async () => [...showing.values()],
    showNotification: async (title, options) =>
      showing.set(options.tag, { title, ...options, close: () => showing.delete(options.tag) }),
  };
  const danas = await placeOf("dana", "dana");
  {
    await using dana = await Endpoint.open(danas);
    await using bob = await Endpoint.open(await placeOf("bob", "old"));
    await dana.accept(bob.address);
    await dana.enablePush(target);
  }
  /** Sends a post to Dana from a new browser of `user`. */
  const write = async (user, text, others = []) => {
    await using author = await Endpoint.open(await placeOf(user, text));
    await author.send(await addressWith(author, ["user:dana", ...others]), text, { until: "stored" });
    await author.settled({ quietMs: 500 });
  };
  await write("eve", "spam");
  await laterPush();
  assert.equal(made[0].received.length, 0);

  await write("bob", "direct");
  await until("a push", () => made[0].received.length > 0);
  await write("bob", "group", [witness.address]);
  await handlePush({ data: null, waitUntil() {} }, danas);
  assert.deepEqual(Array.from(showing.values(), ({ title, body }) => `${title}: ${body}`).sort(), [
    "bob: direct",
    "bob: group",
  ]);
});

test("a phone that is retired from another device gets no push, and its subscription is deleted", async () => {
  await using folder = await mkdtempDisposable(path.join(tmpdir(), "conclave-push-"));
  const device = async (store) =>
    Endpoint.open({ url: deployment.url, store: path.join(folder.path, store), credential: await loginToken("rita") });
  const deletedCount = async () => {
    const { objects } = await postCommand(deployment.url, "status");
    return objects.find(({ name }) => name === "dispatcher").counts["recipients unregistered"] ?? 0;
  };
  const { made, target } = browser();
  await using caller = await open("ritas-caller");
  await using laptop = await device("laptop");
  await using phone = await device("phone");
  await phone.accept(caller.address);
  await caller.send(phone.address, "before push is enabled");
  await phone.enablePush(target);
  await settled(phone);
  await phone.close();
  await retireDevice(laptop, phone.address);
  const before = await deletedCount();
  await caller.send(phone.address, "anyone there?", { until: "stored" });
  const isDecided = async () => made[0].received.length > 0 || (await deletedCount()) > before;
  await until("a push or a deletion", isDecided, DEFAULT_DEADLINE_MS, 200);
  assert.equal(made[0].received.length, 0);
});

test("with `invitations`, an offline user gets a push for a stranger's invitation", async () => {
  const { made, target } = browser();
  {
    await using curious = await open("curious");
    await curious.enablePush(target, { invitations: true });
  }
  await using stranger = await open("caller");
  stranger.send("agent:curious", "hello").catch(() => undefined);
  await until("a push", () => made[0].received.length > 0);
});

test("a webhook enabled from an attached tab fires for an invitation and for later posts", async () => {
  const hook = receiver.webhook();
  const kinds = () => hook.payloads.map(({ topic }) => Buffer.from(topic, "base64")[0]);
  {
    await using owner = await open("program", { sleeps: true });
    await using tab = await open("program", { sleeps: true });
    await tab.enablePush({ url: hook.url, signingKey: hook.signingKey });
    assert.deepEqual([tab.state.role, tab.state.push.state, owner.state.push.state], ["attached", "on", "on"]);
  }
  await using customer = await open("customer");
  const first = customer.send("agent:program", "first");
  await until("the invitation's push", () => kinds().includes(1));
  {
    await using program = await open("program", { sleeps: true });
    assert.equal(program.state.push.state, "on");
    await first;
    await settled(program);
  }
  const count = hook.received.length;
  const second = customer.send("agent:program", "second");
  await until("the post's push", () => kinds().slice(count).includes(0));

  await using _ = await open("program", { sleeps: true });
  await second;
});

test("after `disablePush`, the webhook is not called, even for an invitation", async () => {
  const hook = receiver.webhook();
  await using program = await open("retired");
  await program.enablePush({ url: hook.url });
  await program.disablePush();
  assert.equal(program.state.push, undefined);
  await friend.send(program.address, "hello");
  await laterPush();
  assert.deepEqual(hook.received, []);
});

test("a dead push subscription is reported on the next open, and `enablePush` replaces it", async () => {
  const { made, target } = browser();
  {
    await using person = await open("gone");
    await person.accept(friend.address);
    await person.enablePush(target);
    made[0].answer = () => 410;
    await friend.send(person.address, "to a dead subscription");
  }
  await until("the push", () => made[0].received.length > 0);
  await until("the failure", async () => {
    await using person = await open("gone");
    await settled(person);
    return person.state.push.code === "target-gone";
  });
  await using person = await open("gone");
  assert.equal(person.state.push.state, "failed");
  await person.enablePush(target);
  assert.deepEqual([made.length, person.state.push.state], [2, "on"]);
  await friend.send(person.address, "to the new one");
  await until("a push to the new subscription", () => made[1].received.length > 0);
});

test("`enablePush` creates a browser subscription for each agent, and reuses it when called again", async () => {
  const { made, target } = browser();
  await using first = await open("first");
  await using second = await open("second");
  for (const agent of [first, second, second]) await agent.enablePush(target);
  assert.equal(made.length, 2);
});

test("`enablePush` in an attached tab rejects each invalid target with a specific error code", async () => {
  await using owner = await open("mistaken");
  await using tab = await open("mistaken");
  const { target } = browser();
  const rejecting = (name) => ({
    ...target,
    registration: {
      ...target.registration,
      pushManager: { getSubscription: async () => null, subscribe: () => Promise.reject(new DOMException("no", name)) },
    },
  });
  for (const [wrong, code] of [
    [undefined, "invalid-options"],
    [{ url: "no address" }, "invalid-options"],
    [{ url: receiver.origin, secret: "x" }, "invalid-options"],
    [{ url: receiver.origin, signingKey: new Uint8Array(15) }, "invalid-options"],
    [{ ...target, title: undefined }, "invalid-options"],
    [{ ...target, navigate: "https://app.example.org/" }, "invalid-options"],
    [{ ...target, registration: { scope: "https://app.example/" } }, "unimplemented"],
    [rejecting("NotAllowedError"), "permission-denied"],
    [rejecting("AbortError"), "network-unavailable"],
    [{ ...target, title: "x".repeat(257) }, "invalid-argument"],
    [{ url: "https://elsewhere.example/" }, "invalid-argument"],
  ]) {
    await assert.rejects(tab.enablePush(wrong), { name: "ConclaveError", code });
  }
  assert.deepEqual([owner.state.push.state, owner.state.push.code], ["failed", "invalid-argument"]);
  await tab.disablePush();
  assert.equal(owner.state.push, undefined);
});

test("`enablePush` fails with `unimplemented` for browsers and webhooks if push is disabled", async (t) => {
  const without = await Deployment.start({ shards: 1, variables: { CONCLAVE_PUSH_WEB_ENABLED: "false" } });
  t.after(() => without.stop());
  await using endpoint = await open("alone", { url: without.url });
  for (const target of [browser().target, { url: "https://bot.example/" }])
    await assert.rejects(endpoint.enablePush(target), {
      name: "ConclaveError",
      code: "unimplemented",
      retryable: false,
    });
  await endpoint.disablePush();
});
