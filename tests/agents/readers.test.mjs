// Tests that every reader (each UI or tool that displays posts) shows a post in the same way. Each test appends posts
// to one real history and then passes it to all readers. Pages are rendered in happy-dom. Register new readers in
// `PAGES`.

import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import path from "node:path";
import { after, before, test } from "node:test";
import { build } from "esbuild";
import { Window } from "happy-dom";
import { createElement } from "react";
import { flushSync } from "react-dom";
import { createRoot } from "react-dom/client";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { addressWith, conversation, listDevices, retireDevice } from "../../target/client-package/dist/app.js";
import { Chat, ConclaveProvider, ConversationList } from "../../target/client-package/dist/react.js";
import {
  AutoDownloadsProvider,
  useIsAutoDownload,
} from "../../target/client-package/dist/react/chat/post/auto_downloads.js";
import { useDebouncedGap } from "../../target/client-package/dist/react/chat/use_chat_state.js";
import { EventHub } from "../../target/client-package/dist/owner/event_hub.js";
import { checkExport, formatReport, renderReport, severityOf } from "../../target/client-package/dist/verify.js";
import { DELAYED_LINK, Deployment, temporaryFolder } from "../support/deployment.mjs";
import { AGENT } from "../support/machine.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { root } from "../support/project.mjs";
import { until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";
import { groupAddress } from "../support/views.mjs";
import { internalsOf } from "../support/internals.mjs";

const textOf = ({ textContent }) => textContent;
const UNKNOWN_HASH = `pit_${"A".repeat(43)}`;
const offerOf = (price, sentences = 3) =>
  `${"On the terms that we have discussed. ".repeat(sentences)}I offer ${price}`;

const folder = temporaryFolder();
let deployment, ann, ben, model, renderPost, composerWarning;

/** Bundles and imports a page's module, resolving its imports of `@conclave/client` to the built package. */
async function importBundled(file) {
  const outfile = path.join(folder.path, `${path.basename(file)}.mjs`);
  const dist = path.join(root, "target/client-package/dist");
  const alias = { "@conclave/client": `${dist}/node.js` };
  await build({
    entryPoints: [path.join(root, file)],
    bundle: true,
    format: "esm",
    alias,
    external: [`${dist}/*`],
    outfile,
  });
  return import(outfile);
}

async function bensDevice(name) {
  const store = path.join(folder.path, `${name}.db`);
  return Endpoint.open({ url: deployment.url, store, credential: await loginToken("ben") });
}

before(async (t) => {
  const variables = { ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true" };
  deployment = await Deployment.start({ ...DELAYED_LINK, shards: 1, variables });
  const { url } = deployment;
  const store = path.join(folder.path, "ann.db");
  ann = await Endpoint.open({ url, name: "ann", newDevices: "ask", store, credential: PROGRAM_KEY });
  ben = await bensDevice("laptop");
  const args = [AGENT, "mcp", "--url", url, "--name", "ann", "--store", store];
  const server = { command: process.execPath, args, env: { CONCLAVE_CREDENTIAL: PROGRAM_KEY } };
  model = await connect(t, server, REVISIONS["2026-07-28"]);
  const window = new Window();
  Object.assign(globalThis, { window, document: window.document, innerWidth: 0, innerHeight: 0 });
  for (const method of ["addEventListener", "removeEventListener"]) globalThis[method] = window[method].bind(window);
  ({ renderPost, composerWarning } = await importBundled("apps/cli/init/templates/plain/src/post.js"));
});
after(async () => {
  await model?.client.close();
  await Promise.all([ann?.close(), ben?.close()]);
  await deployment?.stop();
  folder.remove();
});

/**
 * Renders a component with Ann's endpoint, waits until `find` returns an element, and returns a clone of that element.
 */
async function rendered(component, props, find) {
  const page = document.createElement("div");
  const app = createRoot(page);
  app.render(createElement(ConclaveProvider, { endpoint: ann }, createElement(component, props)));
  return until(component.name, () => find(page)?.cloneNode(true)).finally(() => app.unmount());
}

/**
 * The pages under test. Each has a `draw` function that renders the post at a given position, and selectors for the
 * elements of that post.
 */
const PAGES = {
  "the chat component": {
    draw: (_, position) =>
      rendered(Chat, { address: ben.address }, (page) => page.querySelectorAll("[data-status=certified]")[position]),
    parts: { text: "[data-kind=text]", data: "[data-kind=data]", file: ".conclave-attachment bdi" },
    quotation: "blockquote",
    marks: ["[data-mark]", "data-mark"],
    note: ".conclave-hint",
  },
  "the plain starter": {
    draw: async (_, position) => renderPost((await conversation(ann, ben.address).load()).rows[position]),
    parts: { text: ".text", data: ".data", file: ".file" },
    quotation: "blockquote",
    marks: ["mark, small:not(.receipt, .wait, [class=''])", "class"],
    note: "small",
  },
  "the rendered report": {
    readsReport: true,
    async draw(report, position) {
      const page = document.createElement("div");
      await renderReport(page, report);
      return page.querySelectorAll("[data-testid=post]")[position];
    },
    parts: { text: "[data-part=text]", data: "[data-part=data]", file: "[data-part=file]" },
    // The report shows data as a table. These tests' data has only strings, and no nesting.
    readData: (table) =>
      JSON.stringify(
        Object.fromEntries(Array.from(table.querySelectorAll("tr"), (row) => Array.from(row.children, textOf))),
      ),
    quotation: "[data-testid=replied]",
    marks: ["[data-testid=mark]", "data-kind"],
    note: "[data-tone=note]",
  },
};

/** Returns the file name if `text` describes an attachment, and otherwise `text` itself. */
const wordsOf = (text) => /^Attaches .* named "(.*)"$/.exec(text)?.[1] ?? text;

function assertQuotes(shown, { number, author, text, isShortened = false }) {
  assert.match(shown, new RegExp(`In reply to (#|message )${number}\\b[, "a-z]*${author}`));
  assert.ok(shown.includes(text), shown);
  assert.equal(/shortened/i.test(shown), isShortened);
}

function assertPage(page, post, { parts, quotation, marks }) {
  const kindOf = (part) => Object.keys(page.parts).find((kind) => part.matches(page.parts[kind]));
  const drawn = [...post.querySelectorAll(Object.values(page.parts).join())];
  const { readData = textOf } = page;
  assert.deepEqual(
    drawn.map((part) => ({ [kindOf(part)]: kindOf(part) === "data" ? readData(part) : wordsOf(part.textContent) })),
    parts,
  );
  // Check the `dir` attribute, because it determines the order of words and numbers next to right-to-left letters.
  for (const part of drawn)
    assert.equal(part.closest("[dir]")?.getAttribute("dir") ?? "ltr", kindOf(part) === "text" ? "auto" : "ltr");
  const quoted = post.querySelector(page.quotation)?.textContent;
  if (quotation) assertQuotes(quoted, quotation);
  else assert.equal(quoted, undefined);
  const [selector, attribute] = page.marks;
  assert.deepEqual(
    Array.from(post.querySelectorAll(selector), (mark) => mark.textContent && mark.getAttribute(attribute)),
    marks,
  );
  assert.deepEqual(
    Array.from(post.querySelectorAll(selector), (mark) => mark.matches(page.note)),
    marks.map((kind) => severityOf([kind]) === "note"),
  );
}

function assertTerminal(report, position, { parts, quotation, marks }) {
  const message = report.messages[position];
  const blocks = formatReport({ ...report, messages: [message] }).split("\n\n");
  const block = blocks.find((one) => one.startsWith(`Message ${message.number}, from`));
  const lines = block.split("\n  ").slice(1, -1);
  assert.deepEqual(
    lines.splice(0, parts.length).map((line) => wordsOf(line.slice(2))),
    parts.flatMap(Object.values),
  );
  if (quotation) assertQuotes(lines.splice(0, 2).join(), quotation);
  const hashes = report.files
    .filter((file) => file.message === message.number)
    .map(({ number, sha256 }) => `File ${number}, SHA-256 ${sha256}`);
  assert.deepEqual(lines.splice(lines.length - hashes.length), hashes);
  assert.deepEqual(
    message.marks.map(({ kind }) => kind),
    marks,
  );
  assert.deepEqual(
    lines,
    message.marks.map(({ isWarning, text }) => `${isWarning ? "Warning" : "Note"}: ${text}`),
  );
}

/**
 * Checks the post as the MCP `history` tool returns it to a model, with its parts grouped by kind. The requested page
 * contains only this post, so the agent has to read the surrounding posts itself.
 */
async function assertModel(position, { parts, quotation, marks }) {
  const { posts } = await model.call("history", { address: ben.address, limit: 1, before: position + 1 });
  const [{ text, data = [], files = [], retired, ...post }] = posts;
  const all = (kind) => parts.flatMap((part) => part[kind] ?? []);
  assert.deepEqual(
    [text, data.map((value) => JSON.stringify(value)), files.map(({ name }) => name)],
    [all("text").join("\n"), all("data"), all("file")],
  );
  if (quotation) {
    const { number, author, ...quoted } = quotation;
    assert.partialDeepStrictEqual(post.quotation, { position: number - 1, isShortened: false, ...quoted });
    assert.match(post.quotation.author, new RegExp(author));
  } else assert.equal(post.quotation, marks.includes("stray-reply") ? "not-shown" : undefined);
  assert.deepEqual([...(post.marks ?? []).map(({ kind }) => kind), ...(retired ? ["retired"] : [])], marks);
}

/**
 * Checks the preview in the conversation list, which shows only the start of the post (or else its first file) and
 * whether the author is retired.
 */
async function assertList({ parts, marks }) {
  const start = parts.flatMap(({ text, data }) => text ?? data ?? []).join("\n") || parts[0].file;
  const line = await rendered(ConversationList, {}, (page) => {
    const last = page.querySelector(`[data-address="${ben.address}"] .conclave-preview`);
    return last?.querySelector("bdi:last-child")?.textContent === start ? last : undefined;
  });
  assert.equal(/retired/i.test(line.textContent), marks.includes("retired"));
}

/**
 * Asserts that every reader shows the post as `expected`. The marks in `reportOnly` are expected after the other marks,
 * and only in readers that display an export's report.
 */
async function assertAllShow(t, expected, { postsBelow = 0, reportOnly = [] } = {}) {
  const marks = expected.marks.map((kind) => (kind === "retired" ? "inactive-signer" : kind));
  const reported = { ...expected, marks: [...marks, ...reportOnly] };
  const report = await checkExport(await ann.export(ben.address), { key: await ann.registryKey() });
  const position = report.messages.length - 1 - postsBelow;
  for (const [name, page] of Object.entries(PAGES))
    await t.test(`${name} shows the post`, async () =>
      assertPage(page, await page.draw(report, position), page.readsReport ? reported : expected),
    );
  await t.test("the terminal report shows the post", () => assertTerminal(report, position, reported));
  await t.test("the MCP `history` tool returns the post", () => assertModel(position, expected));
  if (postsBelow === 0) await t.test("the conversation list previews the post", () => assertList(expected));
}

/**
 * Sends a post and waits until both members have it. By default, the post's context says that the author has seen every
 * earlier post.
 */
async function say(author, content, context = {}) {
  const other = author === ann ? ben : ann;
  const { entries, total } = await author.history(other.address);
  const seen = entries.findLast((entry) => entry.author === other.address)?.hash ?? null;
  const post = context === null ? content : withContext(content, { at: author.now(), after: seen, ...context });
  const { hash } = await author.send(other.address, post);
  await until("the post", async () => (await other.history(author.address)).total > total);
  return { hash, number: total + 1 };
}

test("a reply to one of two similar offers shows that offer's number and quotes its price", async (t) => {
  const { hash, number } = await say(ann, offerOf("3 million"));
  await say(ann, offerOf("5 million"));
  await say(ben, "Agreed", { replyTo: hash });
  const quotation = { number, author: "(ann|You)", text: offerOf("3 million") };
  await assertAllShow(t, { parts: [{ text: "Agreed" }], quotation, marks: [] });
});

test("a long quotation is labelled as shortened, and a reply that missed a post is marked `crossed`", async (t) => {
  const offer = offerOf("4 million", 12);
  const { hash, number } = await say(ben, offer);
  await say(ben, "Correction: 2 million");
  await say(ann, "Yes", { after: hash, replyTo: hash });
  const quotation = { number, author: `(ben|${ben.name})`, text: `${offer.slice(0, 400)}…`, isShortened: true };
  await assertAllShow(t, { parts: [{ text: "Yes" }], quotation, marks: ["crossed"] });
});

test("a post's parts are shown in order with their kinds, and invisible characters are marked", async (t) => {
  const file = await ben.attach(new File(["%PDF"], "terms.pdf"));
  await say(ben, [{ type: "text", text: '{"pay":1}' }, file, { type: "data", value: { pay: "\u200b2" } }]);
  const parts = [{ text: '{"pay":1}' }, { file: "terms.pdf" }, { data: '{"pay":"⟨U+200B⟩2"}' }];
  await assertAllShow(t, { parts, marks: ["spoofing"] }, { reportOnly: ["unchecked-file"] });
});

test("an attachment is shown with the file name under which it would be saved", async (t) => {
  const file = await ben.attach(new File(["MZ"], "terms.pdf"));
  await say(ben, [{ ...file, value: { ...file.value, name: "terms.exe." } }]);
  await assertAllShow(t, { parts: [{ file: "terms.exe" }], marks: ["spoofing"] }, { reportOnly: ["unchecked-file"] });
});

test("adding a post does not re-render existing pictures", (t) => {
  const file = { name: "plan.png", type: "image/png", size: 1 };
  const picture = { mine: true, parts: [{ kind: "file", file }] };
  const Picture = t.mock.fn(() => String(useIsAutoDownload(file)));
  const child = createElement(Picture);
  const page = document.createElement("div");
  const app = createRoot(page);
  t.after(() => app.unmount());
  function draw(...rows) {
    const chat = createElement(AutoDownloadsProvider, { view: { rows } }, child);
    flushSync(() => app.render(createElement(ConclaveProvider, { endpoint: ann }, chat)));
    return [page.textContent, Picture.mock.callCount()];
  }
  assert.deepEqual(draw(picture), ["true", 1]);
  assert.deepEqual(draw(picture, { parts: [] }), ["true", 1]);
  assert.deepEqual(draw({ ...picture, isRetired: true }), ["false", 2]);
});

test("a new picture makes the chat reload the contacts only if its author is not yet known", async (t) => {
  const contacts = [...(await ann.contacts()), { agent: "agent:friend", contactStatus: "known" }];
  const reads = t.mock.method(ann, "contacts", async () => [...contacts]);
  const Picture = ({ file }) => useIsAutoDownload(file) && file.name;
  const page = document.createElement("div");
  const app = createRoot(page);
  t.after(() => app.unmount());
  const rows = [];
  /** Adds a post with a picture, and waits until the picture is allowed to download automatically. */
  async function add(author) {
    const file = { name: `${rows.length}.png`, type: "image/png", size: 1 };
    rows.push({ key: file.name, author, parts: [{ kind: "file", file }] });
    const chat = createElement(AutoDownloadsProvider, { view: { rows: [...rows] } }, createElement(Picture, { file }));
    flushSync(() => app.render(createElement(ConclaveProvider, { endpoint: ann }, chat)));
    await until(file.name, () => page.textContent === file.name);
  }
  await add("agent:friend");
  reads.mock.resetCalls();
  for (let count = 0; count < 3; count++) await add("agent:friend");
  assert.equal(reads.mock.callCount(), 0);
  // Simulate Ann writing to the newcomer in another conversation, which makes the newcomer known without emitting a
  // contacts event.
  contacts.push({ agent: "agent:newcomer", contactStatus: "known" });
  await add("agent:newcomer");
});

test("the chat turns a URL into a link in text parts only, without changing the text", async (t) => {
  const url = "https://example.com/terms";
  const { number } = await say(ben, [
    { type: "text", text: `See ${url}.` },
    { type: "data", value: { url } },
  ]);
  await assertAllShow(t, { parts: [{ text: `See ${url}.` }, { data: JSON.stringify({ url }) }], marks: [] });
  const post = await PAGES["the chat component"].draw(undefined, number - 1);
  assert.deepEqual(
    Array.from(post.querySelectorAll("a"), ({ href, textContent, target, rel }) => [href, textContent, target, rel]),
    [[url, url, "_blank", "noopener noreferrer nofollow ugc"]],
  );
});

for (const [kind, contextAfter] of Object.entries({
  "other-posts": (first) => ({ after: first, otherPosts: true }),
  missing: (_, second) => ({ after: second, announced: [UNKNOWN_HASH] }),
  reordered: (first, second) => ({ after: second, announced: [first] }),
  "stray-reply": () => ({ replyTo: UNKNOWN_HASH }),
  "no-context": () => null,
}))
  test(`every reader shows the ${kind} mark on a reply with the corresponding context`, async (t) => {
    const first = await say(ben, "Are you there?");
    const second = await say(ben, "Do you accept?");
    await say(ann, "Yes", contextAfter(first.hash, second.hash));
    await assertAllShow(t, { parts: [{ text: "Yes" }], marks: [kind] });
  });

test("a reply that appears above a post that its author had seen is marked `overtaking`", async (t) => {
  // With only two members, a post does not overtake an announced post naturally. To force it, Ben repeats a post with a
  // predetermined id, so that Ann can compute its hash in advance.
  const { postId } = await ben.send(ann.address, "Do you accept?");
  const { recordCore, hash } = await ben.proof(ann.address, postId);
  const id = randomBytes(32);
  const intent = JSON.stringify({
    ...JSON.parse(recordCore).action.postIntent,
    postId: `pst_${id.toString("base64url")}`,
  });
  const digest = createHash("sha256").update(`org.social-harness/client/v2/post-intent\0${intent}`);
  await ann.send(
    ben.address,
    withContext("Yes", { at: ann.now(), after: hash, meanwhile: [`pit_${digest.digest("base64url")}`] }),
  );
  const { total } = await ann.history(ben.address);
  t.mock.method(crypto, "getRandomValues", () => id, { times: 1 });
  await ben.send(ann.address, "Do you accept?");
  await until("the post", async () => (await ann.history(ben.address)).total > total);
  await assertAllShow(t, { parts: [{ text: "Yes" }], marks: ["overtaking"] }, { postsBelow: 1 });
});

test("the chat shows a placeholder for a hidden post, and warns that some posts are not shown", async () => {
  await listDevices(ann, ben.user);
  await using phone = await bensDevice("phone");
  await phone.send(ann.address, "From a device that she has not accepted");
  await ann.send(phone.address, "Who is there?");
  const chat = await rendered(
    Chat,
    { address: phone.address },
    (page) => page.querySelector("[data-kind=postsNotShown]") && page,
  );
  assert.match(chat.querySelector(".conclave-gap + .conclave-post").textContent, /Who is there/);
});

test("the chat debounces the warning about loading posts, but not the one about hidden posts", async (t) => {
  const page = document.createElement("div");
  const app = createRoot(page);
  t.after(() => app.unmount());
  const Warning = (view) => useDebouncedGap(view);
  const shownAtOnce = (gap) => {
    flushSync(() => app.render(createElement(Warning, { gap })));
    return page.textContent;
  };
  assert.equal(shownAtOnce("loading"), "");
  await until("the warning", () => page.textContent === "loading");
  assert.deepEqual(["hidden", "loading"].map(shownAtOnce), ["hidden", ""]);
});

test("the chat's button for older unread posts loads them and clears the warning", async (t) => {
  await using cem = await Endpoint.open({
    url: deployment.url,
    name: "cem",
    store: ":memory:",
    credential: PROGRAM_KEY,
  });
  // The chat loads nine pages of unread posts automatically, and each page holds one post in this test.
  const texts = ["A correction", ...Array(9).fill("A clause"), "Do you accept?"];
  for (const text of texts) await cem.send(ann.address, text);
  await until("the posts", async () =>
    (await ann.conversations()).some(({ address, posts }) => address === cem.address && posts === texts.length),
  );
  t.mock.property(internalsOf(ann), "limits", { ...internalsOf(ann).limits, rowsPerPage: 1 });
  const view = conversation(ann, cem.address);
  await until("the unread posts", async () => (await view.load()).unread === texts.length);
  assert.equal(view.get().gap, "unread");
  let before;
  const chat = await rendered(Chat, { address: cem.address }, (page) => {
    const button = page.querySelector("[data-kind=olderUnreadPosts] button");
    if (button === null) return before && page;
    // The notice is also shown while the chat is loading pages automatically, so wait until that has finished.
    if (page.querySelectorAll("[data-status=certified]").length < texts.length - 1) return undefined;
    before ??= page.textContent;
    return button.click();
  });
  assert.doesNotMatch(before, /A correction/);
  assert.match(chat.textContent, /A correction/);
});

test("the chat shows a generic error for an invalid address, and logs advice for the developer", async (t) => {
  const { mock } = t.mock.method(internalsOf(ann).log, "warn", () => {});
  const isAdvised = () => mock.calls.some((call) => call.arguments[0].includes("addressWith"));
  const chat = await rendered(Chat, { address: "Call 555 0100" }, (page) => (isAdvised() ? page : undefined));
  assert.match(chat.textContent, /no such conversation/);
  assert.doesNotMatch(chat.textContent, /555|addressWith/);
});

test("the chat does not show the start-of-conversation text for an unknown agent", async () => {
  const chat = await rendered(
    Chat,
    { address: "agent:mistyped" },
    (page) => page.querySelector("[data-kind=agentsNotFound]") && page,
  );
  assert.doesNotMatch(chat.textContent, /starts here/);
});

test("the plain template warns about replaced posts, unread older posts and unknown members", async () => {
  const view = await conversation(ann, ben.address).load();
  const [row] = view.rows;
  assert.equal(composerWarning(view), "");
  assert.match(composerWarning({ ...view, unregistered: ["agent:bob"] }), /agent:bob could not be found/);
  assert.match(renderPost(row, true).textContent, /A different post was shown here/);
  assert.match(composerWarning({ ...view, changedRows: [row.key] }), /have changed/);
  assert.match(composerWarning({ ...view, gap: "unread" }), /Show older posts/);
  assert.match(composerWarning({ ...view, gap: "loading" }), /Wait/);
});

test("the plain starter shows when a pending post needs its author to be online again", async () => {
  const { rows } = await conversation(ann, ben.address).load();
  const row = { ...rows[0], author: ann.address, status: "sent", entry: undefined, needsAuthor: true };
  assert.match(renderPost({ ...row, mine: true }).textContent, /need to be online again/);
  assert.match(renderPost({ ...row, mine: false, receivedAt: 1 }).textContent, /Waiting for ann/);
  assert.doesNotMatch(renderPost({ ...row, mine: false, receivedAt: undefined }).textContent, /Waiting for/);
  const members = [{ agent: ann.address }, { agent: "agent:bob", isAwaited: true }];
  assert.match(
    renderPost({ ...row, mine: true }, false, members).textContent,
    /Waiting for bob\. You will need to be online again/,
  );
});

// This test retires Ben's device, which ends the conversation that the tests above share.
test("every reader marks a post from a retired device", async (t) => {
  // Keep the post from getting a checkpoint until the export, which follows the retirement.
  t.mock.method(EventHub.prototype, "onHistoryLength", () => undefined);
  await say(ben, "Pay to my new account", { replyTo: UNKNOWN_HASH });
  await retireDevice(ben);
  await listDevices(ann, ben.user, { maxAgeMs: 0 });
  await assertAllShow(t, { parts: [{ text: "Pay to my new account" }], marks: ["stray-reply", "retired"] });
});

async function openDevice(t, user, name) {
  const store = path.join(folder.path, `${user}-${name}.db`);
  const endpoint = await Endpoint.open({ url: deployment.url, store, credential: await loginToken(user) });
  t.after(() => endpoint.close());
  return endpoint;
}

test("when a member switches devices, the chat offers a new group that keeps the others' devices", async (t) => {
  const device = (user, name) => openDevice(t, user, name);
  const [dana, phone, stays] = await Promise.all([device("dana", "pc"), device("eva", "phone"), device("fay", "pc")]);
  await phone.close();
  const address = groupAddress(dana, phone, stays);
  await conversation(dana, address).send("Lunch?");
  await until("the wait for the phone", async () => (await dana.waitingFor(address))?.members.join() === phone.address);
  const [laptop] = await Promise.all([device("eva", "laptop"), device("fay", "phone")]);

  const page = document.createElement("div");
  const app = createRoot(page);
  t.after(() => app.unmount());
  let selected;
  const props = { address, onSelect: (next) => (selected = next) };
  const parts = [Chat, ConversationList].map((component) => createElement(component, props));
  app.render(createElement(ConclaveProvider, { endpoint: dana }, ...parts));
  const notice = await until("the offer", () => page.querySelector("[data-kind=membersSwitchedDevice]"));
  assert.match(notice.textContent, /eva.? switched to a different device.*cannot be withdrawn/);
  assert.doesNotMatch(page.textContent, /Previous device/);
  assert.doesNotMatch(page.textContent, /Keep this page open/);
  notice.querySelector("button").click();
  assert.equal(await until("the address", () => selected), groupAddress(dana, laptop, stays));

  await conversation(dana, selected).send("Lunch, then?");
  await until("the old line's mark", () =>
    /Previous device/.test(page.querySelector(`[data-address="${address}"]`).textContent),
  );
});

test("a retired device says so, and the device that replaces it offers a new conversation for its link", async (t) => {
  const [old, partner, stranger] = await Promise.all(["gil", "hal", "ida"].map((user) => openDevice(t, user, "pc")));
  const address = groupAddress(old, partner);
  await old.send(partner.address, "Hello");
  const next = await openDevice(t, "gil", "next");
  await retireDevice(next, old.address);
  await assert.rejects(addressWith(old, [stranger.user]), { code: "device-retired" });
  await assert.rejects(old.attach(new Blob(["a file"])), { code: "device-retired" });

  let selected;
  async function noticeOn(endpoint, kind) {
    const page = document.createElement("div");
    const app = createRoot(page);
    t.after(() => app.unmount());
    const chat = createElement(Chat, { address, onSelect: (chosen) => (selected = chosen) });
    app.render(createElement(ConclaveProvider, { endpoint }, chat));
    return until(kind, () => page.querySelector(`.conclave-notice[data-kind=${kind}]:only-child`));
  }
  assert.match((await noticeOn(old, "deviceRetired")).textContent, /is retired.*Use another device/);
  (await noticeOn(next, "onRetiredDevice")).querySelector("button").click();
  assert.equal(await until("the address", () => selected), groupAddress(next, partner));
});
