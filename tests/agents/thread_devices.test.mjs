// Tests how a thread follows its people across their devices: statuses, repair, old messages and `forget`. The cases run side by side.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  acquaint,
  eventually,
  forge,
  LONG_MS,
  nameOf,
  passOn,
  payloadOf,
  postsOf,
  stage,
  tell,
  want,
  warningsOf,
  watch,
} from "../support/thread_stage.mjs";

const requestIn = (live, { address }) =>
  live.when("the request", ({ historyRequests }) => historyRequests.find(({ device }) => device === address));

/** Asks a device for a confirmation, and returns it. The answers to earlier requests come before it. */
async function confirmationOf(device, asker, name) {
  const all = async () => (await postsOf(device, asker)).filter(({ conclave }) => conclave === "confirmation");
  const { length } = await all();
  await want(asker, device, name, []);
  return eventually("the confirmation", async () => (await all())[length]);
}

describe("a thread and its people's devices", { concurrency: true, timeout: 3 * LONG_MS }, () => {
  const { device, people } = stage();

  test("an own message is certified when a device of every other member has certified it", async () => {
    const [ann, ben, cem] = await people("ann", "ben", "cem");
    const name = nameOf("status", ann, ben, cem);
    await cem.close();
    const anns = watch(ann, name);
    await anns.send("Hello");
    await watch(ben, name).has("Hello", "certified");
    await anns.when("the absence", ({ waitingFor }) => waitingFor.join() === cem.user);
    assert.equal((await anns.has("Hello")).status, "sent");
    await device("cem");
    await anns.has("Hello", "certified");
  });

  test("an export heeds its signal during a lookup, and is yellow if the Registry does not know of this visit", async () => {
    const [uwe, ulla] = await people("uwe", "ulla");
    const uwes = watch(uwe, nameOf("outage", uwe, ulla));
    await uwes.send("Hello");
    await uwes.has("Hello", "certified");
    uwe.userRegistry.reportedOpen = () => Promise.reject(new Error("no answer"));
    assert.deepEqual((await uwes.export()).missing, [ulla.user, uwe.user]);

    const stop = new AbortController();
    uwe.userRegistry.lookUp = () => new Promise(() => stop.abort(new Error("stopped")));
    await assert.rejects(uwes.export({ signal: stop.signal }), /stopped/);
  });

  test("three people with two devices each cause five posts, and an export has the questions of both devices", async () => {
    const users = ["dora", "emil", "finn"];
    const all = [...(await people(...users)), ...(await Promise.all(users.map((user) => device(user, "phone"))))];
    await acquaint(...all);
    const lives = all.map((one) => watch(one, nameOf("sale", ...all)));
    const [doras, laptop, , , phone] = lives;
    await laptop.send("Will you sell for 3 million?");
    await Promise.all(lives.map((live) => live.has("Will you sell for 3 million?")));
    const pairs = all.flatMap((author) => all.flatMap((reader) => (author === reader ? [] : [[author, reader]])));
    // A later device says hello, which ends in a context, and asks once for the old messages.
    const isOfMessage = ({ conclave, hashes }) => conclave !== "context" && hashes !== null;
    // A pair without a conversation has no history.
    const posts = async () => (await Promise.all(pairs.map((pair) => postsOf(...pair).catch(() => [])))).flat();
    await eventually("five posts", async () => (await posts()).filter(isOfMessage).length >= 5);
    await Promise.all(all.map((one) => one.settled()));
    assert.deepEqual(
      (await posts()).filter(isOfMessage).map(({ conclave }) => conclave),
      Array(5).fill("message"),
    );

    await phone.send("Sorry, a typo: 5 million?");
    await doras.has("Sorry, a typo: 5 million?");
    await doras.send("Yes, I accept.");
    await laptop.has("Yes, I accept.");
    assert.deepEqual(await warningsOf(laptop, all[1]), []);
    const file = await laptop.export({ within: 0 });
    assert.match(await file.text(), /3 million.*\n.*5 million.*\n.*I accept/);
  });

  test("an absent device holds up only its own conversation, and repairs what was left out", async () => {
    const [gail, hugo] = await people("gail", "hugo");
    const [name, phone] = [nameOf("away", gail, hugo), await device("hugo", "phone")];
    await acquaint(gail, hugo, phone);
    await phone.close();
    gail.limits = { ...gail.limits, unfinishedPosts: 8, messagesPerDevice: 1 };
    const [gails, texts] = [watch(gail, name), [..."abcdefgh"]];
    for (const text of texts) await gails.send(text);
    await gails.has("h", "certified");
    await gails.when("the full conversation", ({ leftOut }) => leftOut.includes(phone.address));
    const back = await device("hugo", "phone");
    const phones = watch(back, name);
    await phones.when("all messages", () => phones.texts().join() === texts.join());
    assert.ok((await postsOf(gail, back)).some(({ conclave }) => conclave === "history"));
  });

  test("a new device gets no old message, whatever hashes it names, until a member consents", async () => {
    const [iris, jana] = await people("iris", "jana");
    const name = nameOf("secret", iris, jana);
    const [own, other] = [watch(iris, name), watch(jana, name)];
    await own.send("old and own");
    await other.has("old and own");
    await other.send("old and received");
    const old = [await own.has("old and own", "certified"), await own.has("old and received")];
    const thief = await device("jana", "stolen");
    await acquaint(iris, jana, thief);
    await own.send("new");
    const hashes = [...old, await own.has("new"), await other.has("new")].map(({ hash }) => hash);
    await thief.send(iris.address, (await forge(thief, name, "bait", { parents: hashes.slice(0, 2) })).content);
    for (const [member, live] of [
      [iris, own],
      [jana, other],
    ]) {
      for (const named of [hashes.slice(0, 2), hashes.slice(0, 3), null]) await want(thief, member, name, named);
      await requestIn(live, thief);
      await live.declineHistory(thief.address);
      await live.when("no request", ({ historyRequests }) => historyRequests.length === 0);
      await assert.rejects(live.shareHistory(thief.address), { code: "not-found" });
      await confirmationOf(member, thief, name);
      const got = await postsOf(member, thief);
      assert.equal(got.find(({ conclave }) => conclave === "history").messages.length, 1, "the new one");
      assert.doesNotMatch(JSON.stringify(got), /old and/);
    }
    const asking = watch(thief, name);
    assert.deepEqual(await requestIn(own, thief), { device: thief.address, from: jana.user, progress: undefined });
    await own.shareHistory(thief.address);
    await Promise.all(old.map(({ text }) => asking.has(text)));
  });

  test('with `shareHistory: "members"`, a new device gets the old messages by itself', async () => {
    const [karl, lena] = await Promise.all([device("karl", "laptop", { shareHistory: "members" }), device("lena")]);
    const name = nameOf("open", karl, lena);
    const karls = watch(karl, name);
    await karls.send("old");
    await karls.has("old", "certified");
    await lena.close();
    const fresh = await device("lena", "cleared");
    const live = watch(fresh, name);
    assert.equal((await live.has("old")).isUnread, false);

    // A backdated message that follows a new one is new.
    await karls.send("new");
    const { hash } = await live.has("new");
    const hidden = await forge(karl, name, "hidden", { parents: [hash], had: 2, at: new Date(0).toISOString() });
    await passOn(karl, fresh, name, [hidden], true);
    assert.ok((await live.has("hidden")).isUnread);
  });

  test("one consent for an own device covers all threads, and lets it vouch for them", async () => {
    const [milo, nora] = await people("milo", "nora");
    await acquaint(milo, nora);
    const names = [null, "second"].map((subject) => nameOf(subject, milo, nora));
    const laptops = names.map((name) => watch(milo, name));
    for (const live of laptops) await live.send("old");
    for (const name of names) await watch(nora, name).has("old", "certified");
    const phone = await device("milo", "phone");
    const phones = names.map((name) => watch(phone, name));
    await requestIn(laptops[0], phone);
    await laptops[0].shareHistory(phone.address);
    for (const live of phones) await live.has("old");
    await eventually("`since`", async () => (await confirmationOf(phone, nora, names[1])).since === 0);
    await milo.close();
    assert.deepEqual(await warningsOf(phones[1], phone), []);

    // It has all old messages now, so another cannot hide among them.
    const { hash, ...old } = await phones[1].has("old");
    const hidden = await forge(nora, names[1], "hidden", { parents: [hash], had: 1, at: payloadOf(old).at });
    await passOn(nora, phone, names[1], [hidden], true);
    assert.ok((await phones[1].has("hidden")).isUnread);
  });

  test("a new device asks for a history when it has accepted the members, in any thread", async () => {
    const [lost, wim] = await people("xena", "wim");
    const [old, other] = [nameOf("old", lost, wim), nameOf("other", lost, wim)];
    const wims = watch(wim, old);
    await wims.send("Long ago");
    await wims.has("Long ago", "certified");
    const xena = await device("xena", "new");
    await tell(wim, [xena], other, "Are you back?");
    await watch(xena, old).when("the invitation", ({ invitation }) => invitation?.from === wim.user);
    await watch(xena, other).accept();
    await requestIn(wims, xena);
  });

  test("a message is mixed if its author was not shown all that another member has shared", async () => {
    const [first, vera] = await people("udo", "vera");
    const [udo, name] = [await device("udo", "new"), nameOf("hidden", first, vera)];
    await acquaint(udo, vera);
    await passOn(vera, udo, name, [await forge(vera, name, "A fee applies", { at: "2026-01-01T00:00:00.000Z" })], true);
    const udos = watch(udo, name);
    await udos.has("A fee applies");
    await udos.send("seen");
    await udos.send("unseen", { shown: [await udos.has("seen")] });
    assert.deepEqual(
      [payloadOf(await udos.has("seen")).mixed, payloadOf(await udos.has("unseen")).mixed],
      [false, true],
    );
  });

  test("a transfer shows its progress, and survives a reload on either side", async () => {
    const [olaf, pia] = await people("olaf", "pia");
    const name = nameOf("long", olaf, pia);
    const [olafs, texts] = [watch(olaf, name), [..."abcd"].map((letter) => letter.repeat(20_000))];
    for (const text of texts) await olafs.send(text);
    await olafs.has(texts.at(-1), "certified");
    await pia.close();
    const fresh = await device("pia", "cleared");
    watch(fresh, name);
    await requestIn(olafs, fresh);
    await Promise.all([fresh.settled(), olaf.settled()]);
    await fresh.close();

    // A transfer may then have one uncertified post, and a post has room for one of these messages.
    olaf.limits = { ...olaf.limits, unfinishedPosts: 8 };
    await olafs.shareHistory(fresh.address);
    await olafs.when(
      "the progress",
      ({ historyRequests: [{ progress }] }) => progress?.done === 1 && progress.total === 4,
    );
    await olaf.settled({ quietMs: 0 });
    await olaf.close();
    const back = await device("pia", "cleared");
    assert.deepEqual(await watch(back, name).when("the progress", (state) => state.historyProgress), {
      done: 1,
      total: 4,
    });
    await back.close();

    const [sender, receiver] = [watch(await device("olaf"), name), watch(await device("pia", "cleared"), name)];
    await receiver.when(
      "the end",
      ({ historyProgress }) => !historyProgress && receiver.texts().join() === texts.join(),
    );
    await sender.when("the end", ({ isLoading, historyRequests }) => !isLoading && historyRequests.length === 0);
  });

  test("`forget` deletes the threads of two, keeps those of three, and the device vouches for nothing that it has deleted", async () => {
    const [rosa, sven, tina] = await people("rosa", "sven", "tina");
    const phone = await device("rosa", "phone");
    await acquaint(rosa, sven, tina, phone);
    const names = [nameOf(null, rosa, sven), nameOf("claim", rosa, sven), nameOf("team", rosa, sven, tina)];
    const [rosas, texts] = [names.map((name) => watch(rosa, name)), ["private", "private too", "shared"]];
    for (const [at, name] of names.entries()) await watch(sven, name).send(texts[at]);
    const rows = await Promise.all(rosas.map((live, at) => live.has(texts[at], "certified")));
    await watch(tina, names[2]).has("shared");
    const stored = async () => JSON.stringify(await rosa.values.list("threads/"));

    await rosa.forget(phone.address);
    assert.match(await stored(), /private too/, "an own device has no thread of its own");
    await rosa.forget(sven.address);
    assert.doesNotMatch(await stored(), new RegExp(`private|cursors/${sven.address}|usage/user%3Asven`));
    await Promise.all(rosas.slice(0, 2).map((live) => live.when("no rows", () => live.texts().length === 0)));
    assert.match(await (await rosas[2].export({ within: 0 })).text(), /shared/);

    const other = await device("sven", "phone");
    await acquaint(rosa, other);
    await passOn(other, rosa, names[1], [rows[1]]);
    await rosas[1].has("private too");
    assert.ok((await confirmationOf(rosa, other, names[1])).since > Date.parse(payloadOf(rows[1]).at));
  });
});
