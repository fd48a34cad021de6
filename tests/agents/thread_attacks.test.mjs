// Tests threads against members who lie, strangers, thieves and floods, on real endpoints. The cases run side by side.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { listDevices, retireDevice, serve, thread, threads } from "../../target/client-package/dist/app.js";
import { Asker } from "../../target/client-package/dist/app/approvals/asker.js";
import { unseenPosts } from "../../target/client-package/dist/app/notifications/unseen.js";
import { contentText } from "../../target/client-package/dist/node.js";
import { hashOf } from "../../target/client-package/dist/rules/approvals/check.js";
import { INDEX } from "../../target/client-package/dist/rules/delivery/entry.js";
import { keysOf, usageKey } from "../../target/client-package/dist/rules/messages/keys.js";
import { helloContent } from "../../target/client-package/dist/rules/approvals/format.js";
import { digestOf } from "../../target/client-package/dist/rules/messages/message.js";
import { QUOTAS } from "../../target/client-package/dist/rules/messages/usage.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import {
  acquaint,
  eventually,
  forge,
  LONG_MS,
  nameOf,
  passOn,
  payloadOf,
  postsOf,
  signal,
  stage,
  tell,
  want,
  warningsOf,
  watch,
} from "../support/thread_stage.mjs";
import { PROGRAM_KEY } from "../support/users.mjs";

const NO_MESSAGE = "A".repeat(43);
const HOUR_MS = 3_600_000;
/** Longer than a device waits for a missing parent before it asks. */
const QUIET = { quietMs: 1_500 };

// Each event of an endpoint makes it read all its open threads again. So only four cases run at once.
describe("a thread under attack", { concurrency: 4, timeout: 3 * LONG_MS }, () => {
  const objects = new AgentObjects();
  const { url, device, people, program } = stage(async () => ({
    CONCLAVE_PUSH_LOCAL_ORIGINS: (await objects.listen()).url,
  }));
  /** Ben lies. His device also runs the honest code, which confirms what the others pass back to it. */
  let ann, ben, cem;
  before(async () => {
    objects.credential = PROGRAM_KEY;
    [[ann, ben, cem]] = await Promise.all([people("ann", "ben", "cem"), objects.start(url())]);
    await acquaint(ann, ben, cem);
  });
  after(() => objects.stop());

  function room(subject) {
    const name = nameOf(subject, ann, ben, cem);
    return [name, ...[ann, cem, ben].map((one) => watch(one, name))];
  }

  test("a member tells two others different things, and their replies spread both", async () => {
    const [name, anns, cems] = room("equivocation");
    await tell(ben, [ann], name, "10");
    await tell(ben, [cem], name, "20");
    await Promise.all([anns.has("10"), cems.has("20")]);
    await Promise.all([anns.send("Yes"), cems.send("No")]);
    await Promise.all([anns.has("20"), cems.has("10"), anns.has("No"), cems.has("Yes")]);
    assert.deepEqual(anns.texts(), cems.texts());
    assert.deepEqual(await warningsOf(anns, ann), ["crossed"]);
  });

  test("a reply does not count an ancestor that was withheld until after it", async () => {
    const [name, anns] = room("withheld");
    const fee = await forge(ben, name, "A fee applies");
    await tell(ben, [ann, cem], name, "Agreed?", { parents: [fee.hash], had: 1 });
    await anns.has("Agreed?");
    await anns.send("Yes");
    for (const other of [ann, cem]) await ben.send(other.address, fee.content);
    await anns.has("A fee applies");
    assert.deepEqual(anns.texts(), ["A fee applies", "Agreed?", "Yes"]);
    assert.equal(payloadOf(await anns.has("Yes")).had, 1);
    assert.deepEqual(await warningsOf(anns, ann), ["crossed"]);
  });

  test("a message that arrives before its ancestors does not hide on an older page", async () => {
    // Not Ann, who would read this long thread again for each event of the other cases.
    const [abe, bea] = await people("abe", "bea");
    await acquaint(abe, bea);
    const [name, chain] = [nameOf("buried", abe, bea), []];
    for (const text of [...Array(49).keys(), "Sell for 5?", "Sell for 1?"]) {
      const parents = chain.slice(-1).map(({ hash }) => hash);
      chain.push(await forge(bea, name, `${text}`, { parents, had: chain.length }));
    }
    const early = watch(abe, name);
    await passOn(bea, abe, name, chain.splice(-1));
    await early.has("Sell for 1?");
    while (chain.length > 0) await passOn(bea, abe, name, chain.splice(0, 13).reverse());
    await early.when("all", () => early.texts().length === 51);
    await early.openAt();
    const { rows } = early.get();
    assert.deepEqual(early.texts().slice(-2), ["Sell for 5?", "Sell for 1?"]);
    await early.send("Yes", { shown: rows.slice(0, -1) });
    assert.equal(payloadOf(await early.has("Yes")).mixed, true);
  });

  test("an export gets a parent from another member, if its author does not answer", async () => {
    const [name, anns, cems] = room("unanswered");
    const first = await tell(ben, [cem], name, "first");
    await tell(ben, [ann, cem], name, "second", { parents: [first.hash], had: 1 });
    await Promise.all([anns.has("second"), cems.has("second")]);
    await cems.send("third");
    await anns.has("third");
    assert.deepEqual(await warningsOf(anns, ann), []);
    await anns.has("first");
  });

  test("a false hash stops nobody", async () => {
    const [name, anns, cems] = room("false hash");
    await tell(ben, [ann, cem], name, "Hi", { parents: [NO_MESSAGE], had: 1 });
    await anns.has("Hi");
    await anns.send("Hello");
    await Promise.all([anns.has("Hello", "certified"), cems.has("Hello")]);
    assert.deepEqual(await warningsOf(anns, ann), ["lacking"]);
  });

  test("a backdated message is new, and the message that it jumps over does not count it", async () => {
    const [name, anns] = room("backdated");
    await anns.send("Yes");
    await tell(ben, [ann, cem], name, "Sell for 1?", { at: new Date(Date.now() - HOUR_MS).toISOString() });
    assert.ok((await anns.has("Sell for 1?")).isUnread);
    assert.deepEqual(anns.texts(), ["Sell for 1?", "Yes"]);
    assert.deepEqual(await warningsOf(anns, ann), ["crossed"]);
  });

  test("a false or foreign post has no row, causes no lookup of its members, and has one log line", async () => {
    const [[name, anns], mal] = [room("forgeries"), await device("mal")];
    const elsewhere = (subject, ...members) => ({ members: [...members, "user:unheard-of"].sort(), subject });
    const ours = elsewhere("ours", ann.user, ben.user, cem.user);
    const changed = async (change) => JSON.parse(change(JSON.stringify((await forge(ben, ours, "lie")).content)));
    await anns.send("first");
    const secret = await anns.has("first");
    const posts = [
      await ben.send(ann.address, await changed((json) => json.replace('"lie"', '"another lie"'))),
      await ben.send(ann.address, await changed((json) => json.replace('"had":0', '"had":1'))),
      await ben.send(ann.address, (await forge(ben, ours, "lie", { by: cem.user })).content),
      await ben.send(ann.address, (await forge(cem, ours, "lie")).content),
      await ben.send(ann.address, (await forge(ben, elsewhere("theirs", ben.user), "lie")).content),
      await passOn(ben, ann, ours, [await forge(ben, ours, "lie", { by: cem.user })]),
      await passOn(ben, ann, name, [await forge(ben, ours, "lie")]),
      await passOn(mal, ann, ours, [await forge(ben, ours, "lie")]),
      await want(mal, ann, name, [secret.hash]),
      await want(mal, ann, name, null),
    ];
    const linesOf = ({ postId }) => ann.warnings.filter((line) => line.includes(postId)).length;
    await tell(ben, [ann], name, "last");
    await anns.has("last", "certified");
    await eventually("the log lines", () => posts.every(linesOf));
    assert.deepEqual(
      posts.map(linesOf),
      posts.map(() => 1),
    );
    assert.deepEqual([anns.texts(), anns.get().historyRequests], [["first", "last"], []]);
    assert.doesNotMatch(JSON.stringify(await ann.values.list("")), /unheard-of|"lie"/);
    assert.deepEqual(await postsOf(ann, mal), []);
  });

  test("a notification has no text of a false message, or of a blocked thread", async () => {
    const [ute, pal, foe] = await people("ute", "pal", "foe");
    await acquaint(ute, pal);
    await ute.block(foe.address);
    const name = nameOf("news", ute, pal);
    const changed = async (text, from, to) =>
      JSON.parse(JSON.stringify((await forge(pal, name, text)).content).replace(from, to));
    await pal.send(ute.address, await changed("signed", "signed", "another body"));
    await pal.send(ute.address, await changed("false signature", '"had":0', '"had":1'));
    await tell(pal, [ute], nameOf("news", pal, foe), "for others");
    await tell(pal, [ute], nameOf("news", ute, pal, foe), "blocked");
    await tell(pal, [ute], name, "true");
    await eventually("the posts", async () => (await postsOf(pal, ute)).length === 5);
    let unseen;
    await unseenPosts(ute, (found) => void (unseen = found));
    const texts = Array.from(unseen.posts.keys(), ({ content }) => contentText(content));
    assert.deepEqual([texts, unseen.hasOthers], [["true"], true]);
  });

  test("a refused message can be discarded although the own other device has it", async () => {
    const [vera, rude] = await people("vera", "rude");
    const phone = await device("vera", "phone");
    await acquaint(vera, phone);
    await vera.block(rude.address);
    const name = nameOf("refused", vera, rude);
    const live = watch(vera, name);
    await live.send("Go away");
    await watch(phone, name).has("Go away");
    await live.discard(await live.has("Go away", "failed"));
    await live.when("no row", () => live.texts().length === 0);
    assert.deepEqual(await vera.values.list(INDEX.unsent), []);
  });

  test("nine members, a long subject and an unknown id are no address", () => {
    const others = Array.from({ length: 8 }, (_, at) => `user:${at}`);
    const foreign = thread(ben, { with: [cem.user], subject: "theirs" }).address;
    thread(ann, { with: others.slice(1), subject: "é".repeat(64) });
    for (const target of [{ with: others }, { with: [ben.user], subject: "é".repeat(65) }, "thread:x", foreign])
      assert.throws(() => thread(ann, target), { code: "invalid-address" });
  });

  test("a device cannot vouch for a history without its user's cancellation", async () => {
    const [buyer, seller] = await people("buyer", "seller");
    const name = nameOf("order", buyer, seller);
    const order = await tell(buyer, [seller], name, "I order");
    await tell(buyer, [seller], name, "I cancel", { parents: [order.hash], had: 1 });
    await buyer.close();
    const fresh = await device("buyer", "cleared");
    const live = watch(fresh, name);
    await passOn(seller, fresh, name, [order], true);
    await live.has("I order");
    const exporting = warningsOf(live, fresh);
    await eventually("the question", async () => (await postsOf(fresh, seller)).some(({ digest }) => digest));
    const said = { heads: [order.hash], digest: await digestOf([order.hash]), mixed: false, retired: [], since: 0 };
    await signal(seller, fresh, name, { kind: "confirmation", ...said, at: Date.now() });
    assert.deepEqual(await exporting, ["since"]);
  });

  test("a retired device gets nothing, its signals are ignored, and its messages are marked on every way", async () => {
    const [dora, emil, finn] = await people("dora", "emil", "finn");
    const [name, stolen] = [nameOf("theft", dora, emil, finn), await device("emil", "stolen")];
    await acquaint(dora, emil, finn, stolen);
    const finns = watch(finn, name);
    await tell(stolen, [finn], name, "repaired");
    assert.equal((await finns.has("repaired")).isRetired, false);
    await tell(stolen, [dora], name, "direct");
    const asking = await want(stolen, dora, name, null);
    await retireDevice(emil, stolen.address);
    await listDevices(dora, emil.user, { maxAgeMs: 0 });

    const doras = watch(dora, name);
    await finns.send("Really?");
    const marksIn = (live) =>
      Promise.all(["direct", "repaired", "Really?"].map(async (text) => (await live.has(text)).isRetired));
    assert.deepEqual(await marksIn(doras), [true, true, false]);
    await eventually("the log line", () => dora.warnings.some((line) => line.includes(asking.postId)));
    await doras.send("Who is this?");
    await doras.has("Who is this?", "certified");
    const { posts, unfinished } = (await dora.conversations()).find(({ address }) => address === stolen.address);
    assert.deepEqual([posts + unfinished, doras.get().historyRequests], [2, []]);

    const phone = await device("finn", "phone");
    const phones = watch(phone, name);
    await doras.when("the request", ({ historyRequests }) => historyRequests.length > 0);
    await doras.shareHistory(phone.address);
    assert.deepEqual(await marksIn(phones), [true, true, false]);
  });

  test("a thief's confirmation from the future does not displace a true one", async () => {
    const [pia, quin] = await people("pia", "quin");
    const [name, stolen] = [nameOf("future", pia, quin), await device("quin", "stolen")];
    await acquaint(pia, quin, stolen);
    const [pias] = [pia, quin].map((one) => watch(one, name));
    await pias.send("Deal");
    const { hash } = await pias.has("Deal");
    const said = { heads: [hash], digest: await digestOf([hash]), mixed: false, retired: [], since: 0 };
    await signal(stolen, pia, name, { kind: "confirmation", ...said, at: Date.now() + HOUR_MS });
    const key = keysOf(await hashOf(name)).confirmations + stolen.address;
    await eventually("the confirmation", () => pia.values.get(key));
    assert.deepEqual(await warningsOf(pias, pia), []);
  });

  test("a flood of threads or of history stops at its sender's quota, and goes on when that is renewed", async () => {
    const [gail, many, bulky, friend] = await people("gail", "many", "bulky", "friend");
    await acquaint(gail, friend);
    // Each has room for one more thread, or for two more messages.
    await gail.values.put(usageKey(friend.user), { bytes: 0, threads: QUOTAS.known.threads - 1 });
    await gail.values.put(usageKey(many.user), { bytes: 0, threads: QUOTAS.stranger.threads - 1 });
    await gail.values.put(usageKey(bulky.user), { bytes: QUOTAS.stranger.bytes - 60_000, threads: 0 });
    const threadsOf = async ({ user }) =>
      (await threads(gail).load()).filter(({ members, subject }) => subject && members.includes(user)).length;
    const floodThreads = async (sender) => {
      for (const subject of ["first", "last"]) await tell(sender, [gail], nameOf(subject, gail, sender), "Hi");
      const last = watch(gail, nameOf("last", gail, sender));
      await last.when("the quota", ({ isFull }) => isFull);
      assert.equal(await threadsOf(sender), 1);
      return last;
    };
    const [name, text] = [nameOf("bulk", gail, bulky), "x".repeat(24_000)];
    const live = watch(gail, name);
    for (let count = 0; count < 3; count++) await passOn(bulky, gail, name, [await forge(bulky, name, text)]);
    await live.when("the quota", ({ isFull }) => isFull && live.texts().length === 2);

    const full = await Promise.all([many, friend].map(floodThreads));
    for (const one of [live, ...full]) await one.accept();
    await live.when("the rest", ({ isFull }) => !isFull && live.texts().length === 3);
    for (const one of full) await one.has("Hi");
  });

  test("requests for a confirmation that wait together get one answer", async () => {
    const [hugo, pest] = await people("hugo", "pest");
    const name = nameOf("wants", hugo, pest);
    await acquaint(hugo, pest);
    await tell(pest, [hugo], name, "Hi");
    for (let count = 0; count < 6; count++) await want(pest, hugo, name, []);
    await eventually("the posts", async () => (await postsOf(pest, hugo)).length === 7);
    watch(hugo, name);
    await eventually("an answer", async () => (await postsOf(hugo, pest)).length > 0);
    await hugo.settled(QUIET);
    assert.ok((await postsOf(hugo, pest)).length <= 2, "one for the first, and one for those that came meanwhile");
  });

  test("a stranger gets no signal before he is accepted, also from a device that lacks old messages", async () => {
    const [, spammer, caller] = await people("iris", "spammer", "caller");
    const iris = await device("iris", "phone");
    const name = nameOf("offer", iris, spammer);
    const { hash } = await tell(spammer, [iris], name, "Hi", { parents: [NO_MESSAGE], had: 1 });
    for (const hashes of [[], [hash], null]) await want(spammer, iris, name, hashes);
    await caller.send(iris.address, "a plain post");
    const [offer, plain] = [watch(iris, name), watch(iris, nameOf(null, iris, caller))];
    await Promise.all([offer.has("Hi"), plain.has("a plain post")]);
    await iris.settled(QUIET);
    assert.deepEqual([await postsOf(iris, spammer), await postsOf(iris, caller)], [[], []]);
    assert.deepEqual([offer.get().invitation?.from, plain.get().invitation?.from], [spammer.user, caller.user]);
    await offer.accept();
    await eventually("a request", async () => (await postsOf(iris, spammer)).some(({ hashes }) => hashes?.length));
  });

  /** `handled` returns the texts that the program's handler has got. */
  async function testProgram(shop, users, handled) {
    const [honest, liar] = await people(...users);
    await acquaint(honest, liar);
    const name = nameOf("claim", shop, honest, liar);
    const live = watch(honest, name);
    await live.send("one");
    const [one, reply] = [await live.has("one"), await live.has("re: one")];
    assert.deepEqual([reply.from, payloadOf(reply).replyTo, payloadOf(reply).had], [shop.address, one.hash, 1]);
    await eventually("the reply to the other member", async () => (await postsOf(shop, liar)).length === 1);
    const liars = watch(liar, name);
    await liars.has("re: one");
    await liars.accept();
    assert.deepEqual(await warningsOf(live, ann), []);

    const after = ({ hash }, had) => ({ parents: [hash], had });
    const quiet = await tell(liar, [shop, honest], name, "quiet", after(reply, 2));
    const history = await tell(liar, [honest], name, "history", after(quiet, 3));
    await liar.send(shop.address, quiet.content);
    await liar.send(shop.address, one.content);
    await liar.send(shop.address, (await forge(honest, name, "not from its author")).content);
    await passOn(liar, shop, name, [history]);
    const two = await tell(liar, [shop, honest], name, "two", after(history, 4));
    assert.deepEqual([payloadOf(reply).mixed, payloadOf(await live.has("re: two")).mixed], [false, true]);
    await liar.send(shop.address, two.content);
    assert.deepEqual(await warningsOf(live, ann), ["mixed"]);
    assert.deepEqual(await handled(), ["one", "quiet", "two"]);
    return live;
  }

  test("`serve` answers a member's own message once, to the whole thread, and confirms it", async (t) => {
    const [shop, handled, addresses] = [await program("shop"), [], new Set()];
    const handle = ({ content }, context) => {
      const text = contentText(content);
      handled.push(text);
      addresses.add(context.thread);
      return text === "quiet" ? undefined : `re: ${text}`;
    };
    void serve(shop, handle, { signal: t.signal }).catch(() => undefined);
    const live = await testProgram(shop, ["jana", "karl"], () => handled);
    assert.deepEqual([...addresses], [live.address]);
  });

  test("a program's reply does not bring the thread of a blocked stranger", async (t) => {
    const [[rita, troll], echo] = [await people("rita", "troll"), await program("echo")];
    await acquaint(rita, echo);
    await rita.block(troll.address);
    void serve(echo, () => "Noted", { signal: t.signal }).catch(() => undefined);
    const name = nameOf("detour", rita, troll, echo);
    const live = watch(rita, name);
    await tell(troll, [echo], name, "Boo");
    await live.has("Noted", "certified");
    await rita.settled(QUIET);
    assert.deepEqual([live.get().isBlocked, await threads(rita).load(), await postsOf(rita, echo)], [true, [], []]);
    await live.accept();
    await live.has("Boo");
  });

  test("a program that chooses whom it accepts replies to no stranger whom a member names", async (t) => {
    const [[sara, theo, guest], club] = [
      await people("sara", "theo", "guest"),
      await program("club", { accept: "none" }),
    ];
    await acquaint(sara, theo, club);
    void serve(club, () => "Welcome", { signal: t.signal }).catch(() => undefined);
    const name = nameOf("party", sara, theo, guest, club);
    await tell(sara, [club], name, "May he come?");
    await Promise.all([sara, theo].map((one) => watch(one, name).has("Welcome")));
    await club.settled({ quietMs: 0 });
    assert.deepEqual((await club.contacts()).map(({ agent }) => agent).sort(), [sara.address, theo.address].sort());
  });

  test("`serve` acknowledges a hello only after the approvals have taken it", async (t) => {
    const [[greeter], bank, events] = [await people("greeter"), await program("bank"), []];
    t.mock.method(bank.part(Asker), "take").mock.mockImplementationOnce(() => Promise.reject(new Error("not now")));
    const onEvent = ({ kind }) => void events.push(kind);
    void serve(bank, () => undefined, { signal: t.signal, onEvent }).catch(() => undefined);
    await greeter.send(bank.address, helloContent(greeter.now()));
    await eventually("the acknowledgment", () => events.includes("acknowledged"));
    assert.deepEqual(events.slice(-2), ["failed", "acknowledged"]);
  });

  test("`serve` waits until a message is certified, even if a thread shows it", async (t) => {
    const [[lena, milo], away] = [await people("lena", "milo"), await program("desk")];
    await acquaint(lena, milo, away);
    await lena.send(away.address, "Hello");
    await away.close();
    const [name, handled] = [nameOf("early", lena, milo, away), []];
    await watch(lena, name).send("uncertified");
    await lena.settled({ quietMs: 0 });
    await lena.close();
    const desk = await program("desk");
    const handle = ({ content }) => void handled.push(contentText(content));
    void serve(desk, handle, { signal: t.signal }).catch(() => undefined);
    await watch(desk, name).has("uncertified", "sent");
    await tell(milo, [desk], name, "later");
    await eventually("the later message", () => handled.includes("later"));
    assert.ok(!handled.includes("uncertified"));
    await device("lena");
    await eventually("the certified message", () => handled.includes("uncertified"));
  });

  test("an `AgentObject` does the same as `serve`, and wakes to confirm", async () => {
    const [clerk, log] = [{ address: await objects.call("clerk", "start") }, () => objects.call("clerk", "log")];
    const live = await testProgram(clerk, ["nora", "olaf"], async () => (await log()).handled);
    const isAsleep = async () => (await objects.call("clerk", "stored")).alarm > Date.now() + 20 * HOUR_MS;
    await eventually("its sleep", isAsleep);
    const { openings } = await log();
    assert.deepEqual(await warningsOf(live, ann), ["mixed"]);
    const { handled, errors, ...now } = await log();
    assert.deepEqual([handled.length, errors, now.openings], [3, [], openings + 1]);
  });
});
