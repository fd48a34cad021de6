// Tests replies to posts that were announced but not yet certified, using real endpoints and a dishonest member
// (decision 0090). Ann's view and her export must mark her reply if, and only if, the posts that precede it differ from
// those that she was shown.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { conversation } from "../../target/client-package/dist/app.js";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { Liar } from "../support/liar.mjs";
import { Machine } from "../support/machine.mjs";
import { Relay } from "../support/relay.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { internalsOf } from "../support/internals.mjs";

const OFFER = "I offer 5 million";
const LOWER_OFFER = "I offer 3 million";
const QUESTION = "Do you accept?";
const YES = "Yes";

const machine = new Machine();
before(() => machine.start());
after(() => machine.stop());

const placeOf = (name) => ({ url: machine.url, name, store: machine.file(`${name}.db`) });
const kindsOf = ({ marks }) => marks.map(({ kind }) => kind);

/**
 * Builds a post whose context says that its author has seen no posts from other members. Without a context, every reply
 * to it would get a note.
 */
const post = (text) => withContext(text, { at: Date.now(), after: null });

/** A simulated browser page in which a user has one conversation open. */
class Page {
  /** The kinds of all marks that the page has ever shown, plus `changed` if `changedRows` was ever non-empty. */
  everMarked = new Set();

  constructor(t, name, address) {
    Object.assign(this, { name, address });
    t.after(() => this.close());
  }

  async open({ rowsPerPage, ...options } = {}) {
    this.endpoint = await Endpoint.open({ ...placeOf(this.name), ...options });
    if (rowsPerPage) internalsOf(this.endpoint).limits = { ...internalsOf(this.endpoint).limits, rowsPerPage };
    this.view = conversation(this.endpoint, this.address);
    this.unsubscribe = this.view.subscribe(({ rows, changedRows }) => {
      if (changedRows.length > 0) this.everMarked.add("changed");
      for (const kind of rows.flatMap(kindsOf)) this.everMarked.add(kind);
    });
  }

  async close() {
    this.unsubscribe();
    await this.endpoint.close();
  }

  async reopen() {
    await this.close();
    await this.open();
  }

  row(text, status) {
    const isWanted = (row) => row.text === text && row.status === status;
    return until(`"${text}" to be ${status}`, () => this.view.get().rows.find(isWanted), 4 * DEFAULT_DEADLINE_MS);
  }

  async read(text, status) {
    await this.row(text, status);
    await this.view.markRead();
  }

  async reply(to, text) {
    await this.read(to, "sent");
    await this.view.send(text);
    await this.row(text, "sent");
  }

  /** Returns the verdict on the user's export, and the marks on the `YES` reply in both the report and the view. */
  async outcome(confirm = true) {
    const { endpoint, address } = this;
    await this.row(YES, "certified");
    const file = await endpoint.export(address, { confirm, timeoutMs: DEFAULT_DEADLINE_MS });
    const { verdict, messages } = await checkExport(file, { key: await endpoint.registryKey() });
    const row = await this.row(YES, "certified");
    return { verdict, report: kindsOf(messages[row.entry.position]), view: kindsOf(row) };
  }
}

const GREEN = { verdict: "verified", report: [], view: [] };
const noted = (...kinds) => ({ verdict: "verified", report: kinds, view: kinds });
const warned = (...kinds) => ({ verdict: "has-warnings", report: kinds, view: kinds });

let meetings = 0;

/** Starts a group conversation between Ben (who can act dishonestly), Ann and `others`. */
async function meet(t, ...others) {
  meetings += 1;
  const names = ["ben", "ann", ...others].map((name) => `${name}-${meetings}`);
  const group = `group:${names}`;
  const ben = await Liar.open(t, placeOf(names[0]));
  const pages = names.slice(1).map((name) => new Page(t, name, group));
  await Promise.all(pages.map((page) => page.open()));
  await ben.endpoint.send(group, post("Hello"));
  for (const page of pages) await page.view.accept();
  return { group, ben, ann: pages[0], others: pages.slice(1) };
}

test("a reply is marked if a different offer is certified under the id of the announced offer", async (t) => {
  const { group, ben, ann } = await meet(t);
  const [offer, question] = await ben.announce(group, [OFFER, QUESTION].map(post));
  await ann.reply(QUESTION, YES);
  await ann.close();
  await ben.certify(group, [{ ...offer, content: post(LOWER_OFFER) }, question]);
  await ann.open();
  assert.deepEqual(await ann.outcome(), warned("missing"));
  await ann.reopen();
  assert.deepEqual(kindsOf(await ann.row(YES, "certified")), ["missing"]);
});

test("a reply is marked if an unseen post is certified ahead of the announced posts", async (t) => {
  const { group, ben, ann } = await meet(t);
  const announced = await ben.announce(group, [OFFER, QUESTION].map(post));
  await ann.reply(QUESTION, YES);
  await ben.certify(group, [{ content: post("All prices are in cents") }, ...announced]);
  await ann.row(QUESTION, "certified");
  // Ann's reply no longer waits for Ben's posts, so it may be certified between them and get a second mark.
  const { verdict, report, view } = await ann.outcome();
  assert.deepEqual([verdict, report.includes("crossed"), view], ["verified", true, report]);
});

test("a reply is marked even if the replaced offer is more than a page above it", async (t) => {
  const { group, ben, ann } = await meet(t);
  const clauses = Array.from({ length: internalsOf(ann.endpoint).limits.rowsPerPage }, (_, at) => `Clause ${at}`);
  const [offer, ...rest] = await ben.announce(group, [OFFER, ...clauses, QUESTION].map(post));
  await ann.reply(QUESTION, YES);
  await ben.certify(group, [{ ...offer, content: post(LOWER_OFFER) }, ...rest]);
  assert.deepEqual(await ann.outcome(), warned("missing"));
  await ann.reopen();
  assert.deepEqual(kindsOf(await ann.row(YES, "certified")), ["missing"]);
});

test("a reply is never marked if the posts are certified as announced, even across a reopen", async (t) => {
  const { group, ben, ann } = await meet(t);
  const announced = await ben.announce(group, [OFFER, QUESTION].map(post));
  await ann.read(QUESTION, "sent");
  await ann.reopen();
  await ann.reply(QUESTION, YES);
  await ben.certify(group, announced);
  await ann.row(YES, "certified");
  await ann.reopen();
  assert.deepEqual([await ann.outcome(), ...ann.everMarked], [GREEN]);
});

for (const [act, change] of Object.entries({
  replaced: ([offer, question]) => [{ ...offer, content: post(LOWER_OFFER) }, question],
  reordered: (posts) => posts.toReversed(),
}))
  test(`the view warns and the reply is marked if posts already read are ${act} between visits`, async (t) => {
    const { group, ben, ann } = await meet(t);
    const announced = await ben.announce(group, [OFFER, QUESTION].map(post));
    await ann.read(QUESTION, "sent");
    await ann.close();
    const length = act === "replaced" ? internalsOf(ann.endpoint).limits.rowsPerPage : 0;
    const below = [...Array.from({ length }, (_, at) => `Clause ${at}`), "Well?"];
    await ben.certify(group, [...change(announced), ...below.map((text) => ({ content: post(text) }))]);
    await ann.open();
    await ann.read("Well?", "certified");
    // Reading another announced post must not clear the warning about the changed posts.
    const reminder = await ben.announce(group, [post("I am waiting")]);
    await ann.read("I am waiting", "sent");
    await ben.certify(group, reminder);
    await ann.read("I am waiting", "certified");
    await ann.reopen();
    const { changedRows } = await ann.view.load();
    await ann.view.send(YES);
    assert.deepEqual([await ann.outcome(), changedRows.length], [warned("other-posts"), 1]);
    await ann.reopen();
    assert.deepEqual((await ann.view.load()).changedRows, []);
  });

test("in a group of three, a reply to announced posts from two honest members is never marked", async (t) => {
  const { group, ben, ann, others } = await meet(t, "cem");
  const [cem] = others;
  const announced = await ben.announce(group, [OFFER, QUESTION].map(post));
  await cem.reply(QUESTION, "I would");
  await ann.row("I would", "sent");
  await ann.reopen();
  await ann.reply("I would", YES);
  await ben.certify(group, announced);
  assert.deepEqual([await ann.outcome(), ...ann.everMarked, ...cem.everMarked], [GREEN]);
});

test("in a group of four, a reply certified before the announced posts stays marked as overtaking", async (t) => {
  const { group, ben, ann } = await meet(t, "cem", "dora");
  const announced = await ben.announce(group, [OFFER, QUESTION].map(post));
  await ann.row(QUESTION, "sent");
  await ann.view.send(YES);
  assert.deepEqual(kindsOf(await ann.row(YES, "certified")), ["overtaking"]);
  await ben.certify(group, announced);
  await ann.row(QUESTION, "certified");
  assert.deepEqual(await ann.outcome(), noted("overtaking"));
});

test("in a group of four, a reply gets a warning if the announced offer is never certified", async (t) => {
  const { group, ben, ann, others } = await meet(t, "cem", "dora");
  await ben.announce(group, [post(OFFER)]);
  await ann.row(OFFER, "sent");
  await ann.view.send(YES);
  // Ben never certifies the offer. Ann's view still shows it below her reply, but the export does not contain it.
  const outcome = await ann.outcome(others.map(({ endpoint }) => endpoint.address));
  assert.deepEqual(outcome, { ...warned("missing"), view: ["overtaking"] });
});

test("in a group of four, a reply has no warning once an abandoned offer is set aside", async (t) => {
  const { group, ben, ann, others } = await meet(t, "cem", "dora");
  const announced = await ben.announce(group, [post(OFFER)]);
  await ann.read(OFFER, "sent");
  await ann.view.setAside(await ann.row(OFFER, "sent"));
  await ann.reopen();
  const { rows, unread } = await ann.view.load();
  assert.deepEqual([rows.map(({ text }) => text), unread], [["Hello"], 0]);
  await ann.view.send(YES);
  const outcome = await ann.outcome(others.map(({ endpoint }) => endpoint.address));
  // Ben is offline, so he cannot confirm the end of the history.
  assert.deepEqual([outcome.report, outcome.view], [[], []]);
  assert.notEqual(outcome.verdict, "has-warnings");

  await ben.certify(group, announced);
  assert.equal((await ann.row(OFFER, "certified")).isUnread, true);
  // The only mark is the offer's own, because Ben wrote it without seeing her reply.
  assert.deepEqual([await ann.outcome(), ...ann.everMarked], [GREEN, "crossed"]);
});

test("in a group of four, a reply is marked if an offer announced during typing is never certified", async (t) => {
  const { group, ben, ann } = await meet(t, "cem", "dora");
  await ben.endpoint.send(group, post(LOWER_OFFER));
  await ann.row(LOWER_OFFER, "certified");
  const atFirstKey = ann.view.get().rows;
  const [offer] = await ben.announce(group, [post(OFFER)]);
  await ann.row(OFFER, "sent");
  const { hash } = await ann.view.send(YES, { shown: atFirstKey });
  await ann.row(YES, "certified");
  await ben.certify(group, [{ ...offer, content: withContext("Thanks", { at: Date.now(), after: hash }) }]);
  await ann.row("Thanks", "certified");
  assert.deepEqual(await ann.outcome(), warned("missing"));
});

/** Starts a group of four, in which Ben sends 40 certified posts while Ann is offline. */
async function fallBehind(t) {
  const meeting = await meet(t, "cem", "dora");
  const { group, ben, ann } = meeting;
  await ann.endpoint.settled({ quietMs: 0 });
  await ann.close();
  for (let at = 0; at < 40; at++) await ben.endpoint.send(group, post(`Clause ${at}`));
  return meeting;
}

/**
 * Opens `page` with catch-up stalled, so that it has only a preview of the newest posts. Returns a function that lets
 * catch-up continue.
 */
async function openWithPreview(t, page) {
  const link = await Relay.start(machine.url);
  t.after(() => link.stop());
  // Let the stream's first frame through, but hold back the second.
  const release = link.holdSubscriptionsAfter(250_000);
  await page.open({ url: link.url, confirmAddress: true });
  return release;
}

test("a reply is marked if it is sent from a preview that omits earlier posts", async (t) => {
  const { group, ben, ann } = await fallBehind(t);
  await ben.endpoint.send(group, post(QUESTION));
  const release = await openWithPreview(t, ann);
  await ann.row(QUESTION, "sent");
  const shown = ann.view.get().rows;
  await ann.view.send(YES, { shown });
  release();
  assert.deepEqual(await ann.outcome(), noted("crossed"));
  assert.equal(shown.filter(({ followsGap }) => followsGap).length, 1);
});

test("a reply is marked if an offer read in a preview is replaced before the next visit", async (t) => {
  const { group, ben, ann } = await fallBehind(t);
  const [offer, question] = await ben.announce(group, [OFFER, QUESTION].map(post));
  const release = await openWithPreview(t, ann);
  await ann.read(QUESTION, "sent");
  release();
  await ann.read("Clause 39", "certified");
  await ann.close();
  await ben.certify(group, [{ ...offer, content: post(LOWER_OFFER) }, question]);
  await ann.open({ confirmAddress: true });
  await ann.read(QUESTION, "certified");
  await ann.view.send(YES);
  assert.deepEqual(await ann.outcome(), warned("other-posts"));
});

test("a reply is marked if an offer is replaced before typing starts, even without markRead()", async (t) => {
  const { group, ben, ann } = await meet(t);
  await ann.row("Hello", "certified");
  const [offer] = await ben.announce(group, [post(OFFER)]);
  await ann.row(OFFER, "sent");
  await ben.certify(group, [{ ...offer, content: post(LOWER_OFFER) }]);
  const { key } = await ann.row(LOWER_OFFER, "certified");
  const { changedRows } = ann.view.get();
  await ann.view.send(YES);
  assert.deepEqual([await ann.outcome(), changedRows], [warned("other-posts"), [key]]);
});

for (const loadsIt of [false, true])
  test(`a reply ${loadsIt ? "has no note if the user loads" : "gets a note if the user does not load"} an unread correction on an earlier page`, async (t) => {
    const { group, ben, ann } = await meet(t);
    await ben.endpoint.send(group, post(OFFER));
    await ann.read(OFFER, "certified");
    ann.unsubscribe();
    for (const text of [LOWER_OFFER, "Clause 1", "Clause 2", QUESTION]) await ben.endpoint.send(group, post(text));
    await ann.close();
    await ann.open({ rowsPerPage: 2 });
    await ann.row(QUESTION, "certified");
    const before = await ann.view.load();
    if (loadsIt) await ann.view.loadOlder();
    await ann.view.send(YES, { shown: ann.view.get().rows });
    assert.deepEqual(await ann.outcome(), loadsIt ? GREEN : noted("crossed"));
    assert.deepEqual([before.gap, before.rows[0].followsGap], ["unread", true]);
    // The correction is post 3, after the greeting and the offer.
    const { marks } = await ann.row(YES, "certified");
    assert.deepEqual(marks, loadsIt ? [] : [{ kind: "crossed", isWarning: false, first: 3, last: 6 }]);
  });

test("a reply is marked if an offer shown on an earlier visit was replaced, even if the view is not loaded", async (t) => {
  const { group, ben, ann } = await meet(t);
  await ann.read("Hello", "certified");
  const [offer] = await ben.announce(group, [post(OFFER)]);
  await ann.read(OFFER, "sent");
  await ann.close();
  await using endpoint = await Endpoint.open(placeOf(ann.name));
  await ben.certify(group, [{ ...offer, content: post(LOWER_OFFER) }]);
  await until("the other offer", async () => (await endpoint.history(group)).total === 2);
  await conversation(endpoint, group).send(YES);
  await endpoint.close();
  await ann.open();
  assert.deepEqual(await ann.outcome(), warned("other-posts"));
});

test("a reply from an older page gets a note about the unread posts above that page", async (t) => {
  const { group, ben, ann } = await meet(t);
  for (const text of [OFFER, LOWER_OFFER, "A clause", QUESTION]) await ben.endpoint.send(group, post(text));
  await ann.close();
  await ann.open({ rowsPerPage: 2 });
  const { key } = await ann.row(QUESTION, "certified");
  await ann.view.markRead();
  await ann.view.send("Let me think");
  await ann.row("Let me think", "certified");
  await ann.view.openAt(key);
  assert.partialDeepStrictEqual(ann.view.get(), { hasNewer: true, gap: "unread" });
  await ann.view.send(YES);
  assert.deepEqual(await ann.outcome(), noted("crossed"));
});

test("unloaded posts stay unread after markRead(), a reply and a reload, so the next reply gets a note", async (t) => {
  const { group, ben, ann } = await meet(t);
  for (const text of [OFFER, LOWER_OFFER, "A clause", QUESTION]) await ben.endpoint.send(group, post(text));
  await ann.close();
  await ann.open({ rowsPerPage: 2 });
  await ann.read(QUESTION, "certified");
  await ann.view.send("Let me think");
  await ann.read("Let me think", "certified");
  await ann.close();
  await ann.open({ rowsPerPage: 2 });
  await ann.read("Let me think", "certified");
  await ann.view.send(YES);
  assert.partialDeepStrictEqual((await ann.row(YES, "certified")).marks, [{ kind: "crossed" }]);
  assert.equal(ann.view.get().gap, "unread");
});

test("posts loaded by a background tab stay unread in other tabs until markRead() is called", async (t) => {
  const { group, ben, ann: hidden } = await meet(t);
  await ben.endpoint.send(group, post(OFFER));
  await hidden.read(OFFER, "certified");
  for (const text of [LOWER_OFFER, "A clause", QUESTION]) await ben.endpoint.send(group, post(text));
  await hidden.row(QUESTION, "certified");
  const ann = new Page(t, hidden.name, group);
  await ann.open({ rowsPerPage: 2 });
  await ann.row(QUESTION, "certified");
  const showsGap = async ({ view }) => (await view.load()).rows[0].followsGap;
  assert.deepEqual([await showsGap(hidden), await showsGap(ann)], [false, true]);
  await hidden.view.markRead();
  await until("the gap to close", async () => !(await showsGap(ann)));
});

test("a post that was submitted before an offer was replaced does not clear the warning", async (t) => {
  const { group, ben, ann } = await meet(t);
  await ann.row("Hello", "certified");
  const upload = Promise.withResolvers();
  t.mock.method(internalsOf(ann.endpoint).files, "storeForOutbox", () => upload.promise);
  const sending = ann.view.send("", { files: [new Blob(["a plan"])] });
  const [offer] = await ben.announce(group, [post(OFFER)]);
  await ann.row(OFFER, "sent");
  await ben.certify(group, [{ ...offer, content: post(LOWER_OFFER) }]);
  await ann.row(LOWER_OFFER, "certified");
  upload.resolve({ type: "text", text: "a plan" });
  await sending;
  await ann.view.send(YES);
  assert.deepEqual(await ann.outcome(), warned("other-posts"));
});

for (const first of [OFFER, LOWER_OFFER])
  test(`a reply is marked only if the invitation preview (${OFFER}) differs from the first post (${first})`, async (t) => {
    meetings += 1;
    const ben = await Liar.open(t, placeOf(`ben-${meetings}`));
    const ann = new Page(t, `ann-${meetings}`, ben.endpoint.address);
    await ann.open({ accept: () => false });
    const { client } = internalsOf(ann.endpoint);
    const { call } = client;
    // A preview can show a proposal that the engine will later reject. No endpoint writes such a proposal, so this
    // forged preview simulates one.
    const forge = async (operation, ...rest) => (operation === "preview" ? post(OFFER) : call(operation, ...rest));
    if (first !== OFFER) t.mock.method(client, "call", forge);
    await ben.endpoint.send(ann.endpoint.address, post(first), { until: "stored" });
    await until("the preview", async () => (await ann.view.load()).invitation?.preview === OFFER);
    await ann.reopen();
    await ann.view.accept();
    await ann.read(first, "certified");
    await ann.view.send(YES);
    assert.deepEqual(await ann.outcome(), first === OFFER ? GREEN : warned("other-posts"));
  });

const below = ({ hash }, text) => withContext(text, { at: Date.now(), after: hash });

async function meetTwoLiars(t, ...honest) {
  const { group, ben, ann, others } = await meet(t, "cem", ...honest);
  const hello = await others[0].row("Hello", "certified");
  await others[0].close();
  const cem = await Liar.open(t, placeOf(others[0].name));
  return { group, ben, cem, ann, hello };
}

test("a reply is marked if two dishonest members announce and certify offers in opposite orders", async (t) => {
  const { group, ben, cem, ann, hello } = await meetTwoLiars(t);
  const better = await cem.prepare(group, below(hello, OFFER));
  const lower = await ben.announce(group, [below(better, LOWER_OFFER)]);
  await cem.announce(group, [better]);
  await ann.reply(OFFER, YES);
  const shown = ann.view.get().rows.map(({ text }) => text);
  assert.deepEqual(shown, ["Hello", LOWER_OFFER, OFFER, YES]);
  await cem.certify(group, [better]);
  await until("his proposal", () => ann.endpoint.state.posts.some(({ stage }) => stage !== "sent"));
  await ben.certify(group, lower);
  assert.deepEqual(await ann.outcome(), noted("reordered"));
});

test("in a group of four, a reply gets a note if two offers are reordered while it is being typed", async (t) => {
  const { group, ben, cem, ann, hello } = await meetTwoLiars(t, "dora");
  const lower = await ben.announce(group, [below(hello, LOWER_OFFER)]);
  await ann.row(LOWER_OFFER, "sent");
  // Cem behaves honestly. He is a `Liar` only so that the test can control when his post is certified.
  const better = await cem.announce(group, [below(hello, OFFER)]);
  await ann.row(OFFER, "sent");
  const shown = ann.view.get().rows;
  await cem.certify(group, better);
  await ann.row(OFFER, "certified");
  await ben.certify(group, lower);
  await ann.row(LOWER_OFFER, "certified");
  await ann.view.send(YES, { shown });
  assert.deepEqual(await ann.outcome(), noted("reordered"));
  assert.deepEqual((await ann.row(YES, "certified")).marks, [{ kind: "reordered", isWarning: false, order: [3, 2] }]);
});
