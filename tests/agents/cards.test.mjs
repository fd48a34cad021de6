// Tests custom chat cards and titles in `<Chat>` and `<ConversationList>`, using real endpoints but no browser.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { Window } from "happy-dom";
import { createElement as h } from "react";
import { createRoot } from "react-dom/client";
import { Endpoint, readContent, withContext } from "../../target/client-package/dist/node.js";
import { Chat, ConclaveProvider, ConversationList } from "../../target/client-package/dist/react.js";
import { DELAYED_LINK, Deployment, temporaryFolder } from "../support/deployment.mjs";
import { Liar } from "../support/liar.mjs";
import { until } from "../support/until.mjs";

const folder = temporaryFolder();
const warnings = [];
let deployment, ann;

before(async () => {
  deployment = await Deployment.start({ ...DELAYED_LINK, shards: 1 });
  const logger = { warn: (line) => warnings.push(line) };
  ann = await Endpoint.open({ url: deployment.url, name: "ann", store: ":memory:", logger });
  const window = new Window();
  Object.assign(globalThis, { window, document: window.document, innerWidth: 0, innerHeight: 0 });
  for (const name of ["addEventListener", "removeEventListener", "matchMedia"])
    globalThis[name] = window[name].bind(window);
});
after(async () => {
  await ann?.close();
  await deployment?.stop();
  folder.remove();
});

const data = (value) => ({ type: "data", value });
const optionsOf = (name) => ({ url: deployment.url, name, store: path.join(folder.path, name) });
const describeData = ({ price }, from) => price && `${price} francs, says ${from}`;

/**
 * Renders a conversation list and a chat, by default for Ann. The returned `cards` records every argument passed to
 * `renderData`.
 */
function draw(t, address, { endpoint = ann, ...props } = {}) {
  const page = document.createElement("div");
  const app = createRoot(page, { onCaughtError() {} });
  const cards = [];
  function renderData(card) {
    cards.push(card);
    return card.data.price && h("output", null, card.data.price);
  }
  const all = { address, renderData, describeData, ...props };
  const update = (more) =>
    app.render(h(ConclaveProvider, { endpoint }, h(ConversationList, all), h(Chat, { ...all, ...more })));
  update();
  t.after(() => app.unmount());
  const texts = (selector) => Array.from(page.querySelectorAll(selector), (one) => one.textContent);
  const find = (selector, text = "") =>
    until(`${selector} ${text}`, () =>
      [...page.querySelectorAll(selector)].find((one) => one.textContent.includes(text)),
    );
  const cardOf = (price) => cards.findLast((card) => card.data.price === price);
  const whenOpen = (price) => until("the card's buttons", () => cardOf(price)?.canReply && cardOf(price));
  return { cards, cardOf, whenOpen, texts, find, update };
}

test("a chat card renders with its post's other parts and accepts one reply, even after a reload", async (t) => {
  await using ben = await Endpoint.open(optionsOf("ben"));
  const offer = await ben.send(ann.address, [{ type: "text", text: "Chairs" }, data({ price: 5 }), data({ vat: 8 })]);
  const page = draw(t, ben.address);
  await page.find(".conclave-preview", 'Chairs\n5 francs, says agent:ben\n{"vat":8}');
  const { row, reply } = await page.whenOpen(5);
  assert.equal(page.cards[0].canReply, false);
  assert.match((await page.find(".conclave-sr-only")).getAttribute("data-text"), /5 francs/);
  assert.equal(row.from, ben.address);
  assert.deepEqual(page.texts(".conclave-bubble > .conclave-post-text"), ["Chairs", '{"vat":8}']);
  assert.deepEqual(page.texts(".conclave-card details [data-kind=data]"), ['{"price":5}']);

  await page.find("[data-status=certified]", "Chairs");
  const drawn = page.cardOf(5);
  await ben.send(ann.address, "Well?");
  await page.find("[data-status=certified]", "Well?");
  assert.ok(page.cardOf(5) === drawn || page.cardOf(5).row !== drawn.row, "another post has rendered the card");

  reply("Yes");
  reply("No");
  await page.find("[data-status=certified] blockquote", "5 francs");
  await ann.send(ben.address, "That is all");
  const posts = (await ann.history(ben.address)).entries.slice(2).map(({ content }) => readContent(content));
  assert.deepEqual(
    posts.map(({ text }) => text),
    ["Yes", "That is all"],
  );
  // The page is never visible, so Ann has seen no post and `after` is `null`.
  assert.partialDeepStrictEqual(posts[0].context, { replyTo: offer.hash, after: null });

  await ben.send(ann.address, [data({ price: 6 })]);
  const next = draw(t, ben.address);
  await next.whenOpen(6);
  assert.partialDeepStrictEqual(next.cardOf(5), { canReply: false, replies: [{ mine: true, text: "Yes" }] });
  next.update({ isEnded: true });
  await until("the ended chat's card", () => !next.cardOf(6).canReply);
});

test("`<Chat>` disables replies to an invitation, with an explanation, until it is accepted", async (t) => {
  await using endpoint = await Endpoint.open({ ...optionsOf("cautious"), accept: "none" });
  await using seller = await Endpoint.open(optionsOf("seller"));
  await seller.send(endpoint.address, [data({ price: 7 })], { until: "stored" });
  const page = draw(t, seller.address, { endpoint });
  const notice = await page.find(".conclave-notice", '{"price":7}');
  assert.deepEqual([page.texts("textarea"), page.cards], [[], []]);
  assert.match(notice.textContent, /Accept the invitation to reply\./);
  (await page.find("button", "Accept")).click();
  await page.whenOpen(7);
  await page.find("textarea");
});

test("a card reply that cannot be stored gives the reason, and the card accepts another", async (t) => {
  await using cem = await Endpoint.open(optionsOf("cem"));
  await cem.send(ann.address, [data({ price: 5 })]);
  const page = draw(t, cem.address);
  (await page.whenOpen(5)).reply([data({ price: 4, tooLong: "x".repeat(40_000) })]);
  await page.find(".conclave-composer [role=alert]", "Not sent.");
  await page.whenOpen(5);
  assert.equal((await page.find("textarea")).value, "");
});

test("a chat card accepts no reply after its author replaces the announced content", async (t) => {
  const liar = await Liar.open(t, optionsOf("liar"));
  await liar.endpoint.send(ann.address, "Hello");
  const [{ postId }] = await liar.announce(ann.address, [[data({ price: 5 })]]);
  const page = draw(t, "agent:liar");
  const { reply } = await page.whenOpen(5);
  await liar.certify(ann.address, [{ postId, content: [data({ price: 50 })] }]);
  await page.find("[data-kind=postsChanged]");
  await page.find("output", "50");
  // A card ignores replies for its first half second. Once a card rendered later accepts replies, that delay has passed
  // for this card too.
  await using dora = await Endpoint.open(optionsOf("dora"));
  await dora.send(ann.address, [data({ price: 1 })]);
  await draw(t, dora.address).whenOpen(1);
  assert.equal(page.cardOf(50).canReply, false);
  reply("Yes");
  page.cardOf(50).reply("Yes");
  await ann.send("agent:liar", "Goodbye");
  await page.find("[data-status=certified]", "Goodbye");
  assert.equal(page.texts("[data-mine], .conclave-unsent").length, 1);
});

test("malicious data falls back to JSON, and a render callback that throws does not unmount the app", async (t) => {
  await using eve = await Endpoint.open(optionsOf("eve"));
  await eve.send(ann.address, [data(null), data({ price: { secret: 1 } })]);
  const fail = () => assert.fail("secret");
  const page = draw(t, eve.address, {
    title: { secret: 1 },
    titleOf: fail,
    renderAfter: fail,
    renderDetails: () => h(fail),
  });
  (await page.find(".conclave-post > details")).open = true;
  const props = ["describeData", "renderAfter", "renderData", "renderDetails", "titleOf"];
  const warned = () => warnings.flatMap((line) => props.filter((prop) => line.includes(prop)));
  await until("the warnings", () => warned().length >= props.length);
  await eve.send(ann.address, [data({ price: "\u200b5" })]);
  await page.find("[data-mark=spoofing]");
  await page.find(".conclave-preview", "⟨U+200B⟩5 francs");
  assert.deepEqual(page.texts(".conclave-bubble > *"), ["null", '{"price":{"secret":1}}', '{"price":"⟨U+200B⟩5"}']);
  assert.deepEqual(warned().sort(), props);
  assert.doesNotMatch(warnings.join(), /secret/);

  await eve.send(ann.address, Array(100).fill(data({ price: 1 })));
  await page.find("output");
  assert.equal(page.texts("output").length, 12);
});

test("`renderText` keeps a post's marks and signed text, and falls back to plain text on failure", async (t) => {
  await using gil = await Endpoint.open(optionsOf("gil"));
  const hiding = "**Free**\n\n[a]: # (Plus 500 a month.)";
  const stray = `pit_${"A".repeat(43)}`;
  await gil.send(ann.address, withContext(hiding, { at: Date.now(), after: null, replyTo: stray }));
  for (const text of ["declined", "throws", "throws later", "hid\u202eden"]) await gil.send(ann.address, text);
  await gil.send(ann.address, Array(13).fill({ type: "text", text: "many" }));
  function renderText({ text, row }) {
    if (text === "throws") throw new Error("secret");
    if (text === "throws later") return h(() => assert.fail("secret"));
    return text !== "declined" && h("output", null, `${row.from} says ${text.split("\n")[0]}`);
  }
  const page = draw(t, gil.address, { renderText });
  await page.find("[data-status=certified]", "many");
  assert.deepEqual(page.texts("output"), ["agent:gil says **Free**", ...Array(12).fill("agent:gil says many")]);
  const details = await page.find(".conclave-formatted > details");
  assert.equal(details.textContent, `Signed text${hiding}`);
  assert.ok(details.closest(".conclave-post").querySelector("[data-mark=stray-reply]"));
  const plain = page.texts(".conclave-bubble > .conclave-post-text");
  assert.deepEqual(plain, ["declined", "throws", "throws later", "hid⟨U+202E⟩den", "many"]);
  await until("the warning", () => warnings.some((line) => line.includes("renderText")));
});

test("`<Chat>` and `<ConversationList>` show a custom title next to the members' names", async (t) => {
  await using fay = await Endpoint.open(optionsOf("fay"));
  await fay.send(ann.address, "Hello");
  const title = "Oak\u200b table";
  const page = draw(t, fay.address, { title, titleOf: ({ address }) => (address === fay.address ? title : undefined) });
  for (const place of ["h2", ".conclave-summary"]) await page.find(`${place} .conclave-title + .conclave-names`, "fay");
  assert.deepEqual(page.texts(".conclave-title"), Array(2).fill("Oak⟨U+200B⟩ table"));
});
