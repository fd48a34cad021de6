// @ts-nocheck
// Tests how the chat's draft behaves across reloads, tabs and crashes. It uses the `World` of the year-long simulation,
// without React or a browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conversation } from "../../web-client/ts/app/conversations.ts";
import { DraftStore } from "../../web-client/ts/react/chat/composer/draft_store.ts";
import { EndpointSession } from "../../web-client/ts/react/endpoint_session.ts";
import { readContent } from "../../web-client/ts/rules/content/read.ts";
import { DRAFT_PREFIX } from "../../web-client/ts/rules/conversation_keys.ts";
import { SOON_MS } from "../support/year/checkers.mjs";
import { Engine } from "../support/year/engine.mjs";
import { createIdentity, seedCipher, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { World } from "../support/year/world.mjs";
import { internalsOf } from "../../web-client/ts/endpoint/internals.ts";

/** A delay that is long enough for a write to finish, but far shorter than the interval between two saves. */
const MOMENT_MS = 100;

/**
 * Sets up Ann's conversation with Ben, who has made an offer. `openTab` opens her chat as a new or reloaded tab would.
 */
async function annsBrowser() {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  seedCipher();
  const done = async (work) => (await Promise.all([work, world.pass(SOON_MS)]))[0];
  const moment = async (work) => (await Promise.all([work, world.pass(MOMENT_MS)]))[0];
  const engine = new Engine(world, createIdentity("ann"));
  const ben = conversation(new Process(new Engine(world, createIdentity("ben"))).endpoint, engine.address);
  const window = new EventTarget();
  globalThis.addEventListener = window.addEventListener.bind(window);
  globalThis.removeEventListener = window.removeEventListener.bind(window);

  function openTab() {
    const process = new Process(engine);
    const view = conversation(process.endpoint, "agent:ben");
    view.subscribe(() => undefined);
    const store = new DraftStore(view.address, () => process.isRunning);
    const unmount = store.syncWith(process.endpoint);
    const type = (text) => store.edit({ text }, view.get().rows);
    const submit = () => store.submit(view.send, view.get().rows);
    return { engine, process, view, store, unmount, type, submit, text: () => store.get().text };
  }

  async function reload(tab) {
    if (tab.process.isRunning) tab.process.crash();
    return done(openTab());
  }

  const asksBeforeLeaving = () => !window.dispatchEvent(new Event("beforeunload", { cancelable: true }));
  /** Types "Y", which is saved at once, and then "Yes", whose save is still scheduled when this resolves. */
  async function typeQuickly({ type }) {
    await moment(type("Y"));
    await moment(type("Yes"));
  }

  const tab = openTab();
  await done(Promise.all([tab.process.endpoint.accept("agent:ben"), ben.send("5 million")]));
  return { done, moment, typeQuickly, ben, tab, window, openTab, reload, asksBeforeLeaving };
}

const textsIn = ({ view }) => view.get().rows.map(({ text }) => text);

test("a draft survives a reload, and does not claim to answer a post that arrived after typing began", async () => {
  const { done, ben, tab, reload } = await annsBrowser();
  await done(tab.type("Ye"));
  await done(ben.send("3 million"));
  await done(tab.type("Yes,\nagreed"));
  const second = await reload(tab);
  assert.equal(second.text(), "Yes,\nagreed");
  await done(second.type("Yes,\nagreed!"));
  const third = await reload(second);
  await done(third.submit());
  const [five, , yes] = third.view.get().rows;
  assert.deepEqual([yes.text, readContent(yes.content).context.after], ["Yes,\nagreed!", five.hash]);
  assert.deepEqual(
    yes.marks.map(({ kind }) => kind),
    ["crossed"],
  );

  await done(third.type("Thanks"));
  await done(third.submit());
  assert.deepEqual(third.view.get().rows.at(-1).marks, []);
});

test("a post's progress increases as its files are stored, even if they have the same size", async () => {
  const { done, tab } = await annsBrowser();
  const fractions = new Set();
  tab.store.subscribe(() => fractions.add(tab.store.get().submissions[0]?.fraction));
  tab.store.edit({ files: ["a", "b"].map((name) => new File([new Uint8Array(100)], name)) }, []);
  await done(tab.submit());
  assert.deepEqual([...fractions], [undefined, 0.5, 1]);
});

test("a sent text is never restored as a draft, regardless of when the page crashes", async () => {
  const outcomes = new Set();
  for (let writes = 1; writes <= 4; writes++) {
    const { done, tab, reload } = await annsBrowser();
    await done(tab.type("Ye"));
    tab.process.writesLeft = writes;
    // The write of the last letter is still running when the user presses Enter.
    tab.type("Yes");
    await Promise.resolve();
    await done(tab.submit());
    const reloaded = await reload(tab);
    const isSent = textsIn(reloaded).includes("Yes");
    if (isSent) assert.equal(reloaded.text(), "", `after ${writes} writes`);
    outcomes.add(isSent);
  }
  assert.equal(outcomes.size, 2);
});

test("typing 40 characters in four seconds causes three writes, and saves the whole draft", async (t) => {
  const { done, moment, tab, reload } = await annsBrowser();
  const { mock } = t.mock.method(tab.process.endpoint.values, "put");
  for (let length = 1; length <= 40; length++) await moment(tab.type("x".repeat(length)));
  await done();
  assert.equal(mock.callCount(), 3);
  assert.equal((await reload(tab)).text(), "x".repeat(40));
});

for (const event of ["blur", "visibilitychange", "beforeunload"])
  test(`the \`${event}\` event saves the draft immediately`, async () => {
    const { moment, typeQuickly, tab, window, reload } = await annsBrowser();
    await typeQuickly(tab);
    await moment(window.dispatchEvent(new Event(event)));
    assert.equal((await reload(tab)).text(), "Yes");
  });

test("switching to another conversation saves the draft immediately", async () => {
  const { moment, typeQuickly, tab, reload } = await annsBrowser();
  await typeQuickly(tab);
  await moment(tab.unmount());
  assert.equal((await reload(tab)).text(), "Yes");
});

test("unmounting the provider saves the draft before the endpoint closes", async (t) => {
  const { done, typeQuickly, tab, reload } = await annsBrowser();
  const { endpoint } = tab.process;
  await typeQuickly(tab);
  // Delay the write to simulate the latency of a call to a web worker.
  const { put } = endpoint.values;
  t.mock.method(endpoint.values, "put", async (...entry) => {
    await new Promise((resolve) => internalsOf(endpoint).clock.startTimer(resolve, 5 * MOMENT_MS));
    return put(...entry);
  });
  tab.unmount();
  await done(endpoint.close());
  assert.equal((await reload(tab)).text(), "Yes");
});

test("the browser prompts before leaving the page while a draft save is pending", async () => {
  const { moment, typeQuickly, tab, asksBeforeLeaving } = await annsBrowser();
  await typeQuickly(tab);
  assert.equal(asksBeforeLeaving(), true);
  await moment();
  assert.equal(asksBeforeLeaving(), false);
});

for (const sender of ["the same tab", "another tab"])
  test(`a pending save does not restore a draft that ${sender} has sent`, async () => {
    const { done, typeQuickly, tab, openTab, reload } = await annsBrowser();
    const other = await done(openTab());
    await typeQuickly(tab);
    await done((sender === "the same tab" ? tab : other).submit());
    assert.equal(textsIn(tab).length, 2);
    assert.deepEqual([tab.text(), other.text(), (await reload(tab)).text()], ["", "", ""]);
  });

test("unsaved text typed while another tab's draft is being read is not overwritten", async (t) => {
  const { done, moment, tab, openTab } = await annsBrowser();
  const other = await done(openTab());
  await moment(tab.type("Y"));
  const { values } = tab.process.endpoint;
  const { get } = values;
  t.mock.method(values, "get").mock.mockImplementationOnce((key) => {
    tab.type("Yes");
    return get(key);
  });
  await done(other.type("No"));
  assert.deepEqual([tab.text(), other.text()], ["Yes", "Yes"]);
});

test("a draft whose endpoint closes before a pending save is saved to the next endpoint", async () => {
  const { done, typeQuickly, tab, openTab } = await annsBrowser();
  await typeQuickly(tab);
  await done(tab.process.endpoint.close());
  const reopened = await done(openTab());
  await done(tab.store.syncWith(reopened.process.endpoint));
  assert.deepEqual([tab.text(), reopened.text()], ["Yes", "Yes"]);
});

test("the last write to a draft wins across tabs, and sending in one tab clears the other", async () => {
  const { done, tab, openTab, reload } = await annsBrowser();
  const other = await done(openTab());
  await done(tab.type("from the first"));
  await done(other.type("from the second"));
  assert.deepEqual([tab.text(), other.text()], ["from the second", "from the second"]);

  other.process.missEvents(SOON_MS / 2);
  await done(tab.submit());
  assert.deepEqual([other.text(), (await reload(other)).text()], ["", ""]);
});

test("a tab retries a failed draft save only if no other tab has written since", async (t) => {
  const { done, tab, openTab, reload } = await annsBrowser();
  const other = await done(openTab());
  const { mock } = t.mock.method(other.process.endpoint.values, "put");
  const failToSave = (text) => {
    mock.mockImplementationOnce(() => Promise.reject(new Error("no disk")));
    return done(other.type(text));
  };
  await failToSave("Yes");
  await done(other.process.missEvents(1));
  assert.equal(tab.text(), "Yes");

  await failToSave("Yes.");
  await done(tab.submit());
  assert.deepEqual([tab.text(), other.text(), (await reload(tab)).text()], ["", "", ""]);
});

test("sending a draft also clears it in a tab that is showing another conversation", async () => {
  const { done, tab, openTab } = await annsBrowser();
  await done(tab.type("Yes"));
  const other = await done(openTab());
  other.unmount();
  await done(tab.submit());
  assert.equal(other.text(), "");
});

test("text typed before the saved draft has loaded is appended to that draft", async () => {
  const { done, tab, openTab, reload } = await annsBrowser();
  await done(tab.type("old"));
  tab.process.crash();
  const hasty = openTab();
  await Promise.resolve();
  await done(hasty.type("new"));
  assert.deepEqual([hasty.text(), (await reload(hasty)).text()], ["old\nnew", "old\nnew"]);
});

test("the browser prompts before leaving only if files are attached or the draft could not be saved", async () => {
  const { done, tab, asksBeforeLeaving } = await annsBrowser();
  await done(tab.type("saved"));
  assert.equal(asksBeforeLeaving(), false);
  await done(tab.store.edit({ files: [new File(["x"], "offer.txt")] }, []));
  assert.equal(asksBeforeLeaving(), true);
  await done(tab.store.edit({ files: [] }, []));
  assert.equal(asksBeforeLeaving(), false);
  await done(tab.type("longer than a stored value may be".repeat(5_000)));
  assert.equal(asksBeforeLeaving(), true);
  await done(tab.type(""));
  assert.equal(asksBeforeLeaving(), false);
});

test("a card's reply that has failed causes no prompt, because the card offers it again", async () => {
  const { done, tab, asksBeforeLeaving } = await annsBrowser();
  const refuse = () => Promise.reject(new Error("refused"));
  await done(tab.store.reply({ to: tab.view.get().rows[0], body: "Yes" }, "Yes", refuse, []));
  assert.deepEqual([tab.store.get().failure.error.message, asksBeforeLeaving()], ["refused", false]);
});

test("a post is sent and its draft cleared even if the next draft is too large to save", async () => {
  const { done, tab, reload } = await annsBrowser();
  await done(tab.type("Yes"));
  tab.submit();
  await done(tab.type("x".repeat(200_000)));
  const reloaded = await reload(tab);
  assert.deepEqual([textsIn(reloaded).at(-1), reloaded.text()], ["Yes", ""]);
});

test("a post that cannot be stored stays in the field and in the saved draft, and can be sent later", async () => {
  const { done, tab: first, reload } = await annsBrowser();
  await done(first.type("Yes"));
  const { disk } = first.engine;
  disk.isFull = true;
  await done(first.submit());
  assert.deepEqual([first.text(), textsIn(first)], ["Yes", ["5 million"]]);
  disk.isFull = false;
  const tab = await reload(first);
  await done(tab.submit());
  assert.deepEqual(textsIn(tab), ["5 million", "Yes"]);
});

test("forgetting a conversation deletes its draft, and a malformed stored draft is ignored", async () => {
  const { done, tab, reload } = await annsBrowser();
  const { endpoint } = tab.process;
  await done(tab.type("private"));
  await done(endpoint.block("agent:ben").then(() => endpoint.forget("agent:ben")));
  assert.deepEqual([await done(endpoint.values.list(DRAFT_PREFIX)), tab.text()], [[], ""]);
  await done(endpoint.values.put(`${DRAFT_PREFIX}agent:ben`, { text: "Yes" }));
  assert.equal((await reload(tab)).text(), "");
});

test("deleteStoreAndReopen() clears `lastAddress`, so the old agent's draft is not shown", async () => {
  const { tab } = await annsBrowser();
  const endpoints = [tab.process.endpoint];
  const open = async () => endpoints.pop() ?? Promise.reject(new Error("signed out"));
  const session = new EndpointSession({ open, deleteStore: async () => undefined });
  session.start();
  await session.whenOpen();
  assert.equal(session.lastAddress, "agent:ann");
  await session.deleteStoreAndReopen();
  await assert.rejects(session.whenOpen(), /signed out/);
  assert.equal(session.lastAddress, undefined);
});
