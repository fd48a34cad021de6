// Tests post contexts in the demo: the signed record of which posts the user had seen, and the times that are
// displayed.

import assert from "node:assert/strict";
import path from "node:path";
import { after, describe, test } from "node:test";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { AgentWindow } from "../support/browser.mjs";
import { sendWithEnter, waitForPaint, waitForCertified } from "../support/chat_page.mjs";
import { demoHelpers } from "../support/demo.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { Liar } from "../support/liar.mjs";
import { programOpener } from "../support/programs.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

const INVOICE = "Do you accept my invoice of 50,000?";

describe("post contexts in the demo", () => {
  const suite = inBrowser({ shards: 1 });
  const program = programOpener(suite);
  const folder = temporaryFolder();
  after(() => folder.remove());

  test("a reply is marked as written without seeing a post that arrived while typing or off-screen", async (t) => {
    const bob = await demoHelpers(suite).agent("bob");
    const store = path.join(folder.path, "mallory.db");
    const mallory = await Endpoint.open({ url: suite.deployment.url, name: "mallory", store });
    t.after(() => mallory.close());
    const address = `agent:${bob.name}`;
    const input = bob.field;
    const texts = [];
    const arrives = (text) => bob.holds([...texts, text]).then(() => (texts.push(text), waitForPaint(bob.page)));
    const post = (text) => mallory.send(address, text).then(() => arrives(text));
    const finish = (text) => sendWithEnter(bob.page).then(() => arrives(text));
    const reply = (text) => input.fill(text).then(() => finish(text));

    await bob.talkTo("mallory");
    await reply("Hello");
    await post(`${"Some news.\n".repeat(60)}Is the office open?`);
    await bob.page.getByRole("log").evaluate((log) => log.scrollTo(0, log.scrollHeight));
    await waitForPaint(bob.page);
    await input.fill("Yes, I agree");
    await post(INVOICE);
    await finish("Yes, I agree");
    await reply("But not to that");

    await bob.page.getByRole("log").evaluate(
      (log) =>
        new Promise((resolve) => {
          log.addEventListener("scroll", () => log.scrollTop === 0 && resolve());
          log.scrollTop = 0;
        }),
    );
    await post(INVOICE);
    await reply("Yes, it is");

    await until("the last post", async () => (await mallory.history(address)).total === texts.length);
    const { messages } = await checkExport(await mallory.export(address));
    const own = messages.filter(({ author }) => author === bob.name);
    assert.deepEqual(
      own.map(({ marks }) => marks[0]?.text.split(/[.,]/)[0]),
      [undefined, "Written without seeing message 3", undefined, "Written without seeing message 6"],
    );
  });

  test("a reply is marked if a post the user saw was replaced while another conversation was open", async (t) => {
    const buyer = await demoHelpers(suite).agent("buyer");
    const address = `agent:${buyer.name}`;
    const store = path.join(folder.path, "liar.db");
    const liar = await Liar.open(t, { url: suite.deployment.url, name: "liar", store });
    const certified = (count) => until("the posts", async () => (await liar.endpoint.history(address)).total === count);
    await program("other");
    await buyer.talkTo("liar");
    await buyer.say("Hello");
    await certified(1);
    const [offer, question] = await liar.announce(address, ["I offer 5 million", "Do you accept?"]);
    await buyer.sees("Do you accept?");
    await buyer.talkTo("other");
    await liar.certify(address, [{ ...offer, content: "I offer 3 million" }, question]);
    await certified(3);

    await buyer.talkTo("liar");
    await buyer.holds(["Hello", "I offer 3 million", "Do you accept?"]);
    const warning = buyer.page.getByText("Some posts above have changed");
    const changed = buyer.page.locator(".conclave-post", { hasText: "A different post was shown here earlier" });
    await warning.waitFor();
    assert.deepEqual(await changed.locator(".conclave-post-text").allTextContents(), ["I offer 3 million"]);

    /** Sends two posts, which take positions `first` and `first + 1`. Returns the kind of each post's first mark. */
    async function answerTwice(first, answer, afterthought) {
      await buyer.say(answer);
      // Wait until the buyer's answer is stored, because a second post sent before then would be marked too.
      await warning.waitFor({ state: "detached" });
      await buyer.say(afterthought);
      await certified(first + 2);
      const { messages } = await checkExport(await liar.endpoint.export(address));
      return messages.slice(first).map(({ marks }) => marks[0]?.kind);
    }
    assert.deepEqual(await answerTwice(3, "Yes", "I meant the first offer"), ["other-posts", undefined]);
    assert.deepEqual([await warning.count(), await changed.count()], [0, 0]);
    await buyer.page
      .locator(".conclave-alert", { hasText: "You wrote this after seeing posts that could not be matched" })
      .waitFor();

    await t.test("replacing a visible post marks the next reply but not the one after it", async () => {
      const [delivery] = await liar.announce(address, ["Delivery is free"]);
      await buyer.sees("Delivery is free");
      await waitForPaint(buyer.page);
      await liar.certify(address, [{ ...delivery, content: "Delivery costs 900" }]);
      await waitForCertified(buyer.page, "Delivery costs 900");
      await warning.waitFor();
      assert.deepEqual(await answerTwice(6, "That has changed", "900 is too much"), ["other-posts", undefined]);
    });
  });

  test("a reply shows the quoted post's full text and number, and links to it on an older page", async () => {
    const reader = await demoHelpers(suite).agent("quoted");
    const address = `agent:${reader.name}`;
    const seller = await program("seller");
    const offer = (price) => `${"On the terms that we have discussed. ".repeat(3)}I offer ${price} million`;
    const { hash } = await seller.send(address, offer(3));
    for (let count = 0; count < 55; count += 1) await seller.send(address, offer(5));
    await seller.send(address, withContext("This one holds", { at: seller.now(), after: null, replyTo: hash }));
    await reader.talkTo("seller");
    const { page } = reader;
    // Mark all posts as read first, because unread posts would be loaded immediately after the reload.
    await page.getByRole("button", { name: /new posts/ }).click();
    await reader.say("Which?");
    await waitForCertified(page, "Which?");
    await page.getByRole("button", { name: "Mark as read" }).click();
    await page.locator(".conclave-badge").waitFor({ state: "detached" });
    await page.reload();
    await page.getByRole("button", { name: "Show older posts" }).waitFor();

    assert.equal(await page.locator(".conclave-quote").textContent(), `In reply to #1 seller${offer(3)}`);
    await page.getByRole("button", { name: "In reply to #1" }).click();
    const post = page.locator(".conclave-post:focus-within").filter({ has: page.getByText("#1", { exact: true }) });
    const [box, frame] = await Promise.all([post.boundingBox(), page.getByRole("log").boundingBox()]);
    assert.ok(box.y >= frame.y - 1 && box.y < frame.y + frame.height, "the post is on the screen");
  });

  test("a post shows the server's time in the reader's time zone, plus the author's time if it differs", async () => {
    const context = await suite.browser.newContext({ locale: "en-GB", timezoneId: "Asia/Tokyo" });
    const bob = await AgentWindow.open(context, suite.deployment.url, "reader");
    const ann = await program("ann");
    await bob.talkTo("ann");
    await bob.say("now");
    await bob.holds(["now"]);
    await ann.send("agent:reader", withContext("long ago", { at: Date.parse("2025-03-04T20:06:00Z"), after: null }));
    await ann.send("agent:reader", "without a time");
    await bob.holds(["now", "long ago", "without a time"]);

    const times = bob.page.locator(".conclave-time");
    const [own] = (await ann.history("agent:reader")).entries;
    const { at } = own.content.at(-1).value;
    assert.equal(await times.nth(0).getAttribute("datetime"), new Date(at).toISOString());
    // Chromium versions differ in whether the hour has a leading zero.
    assert.match(await times.nth(1).textContent(), /\d:\d\d \(5 Mar 2025, 0?5:06 according to the author\)$/);
    for (const index of [1, 2]) assert.ok(Date.parse(await times.nth(index).getAttribute("datetime")) > at - 300_000);
    // Fix the page's clock, because midnight could otherwise pass between sending the post and checking its time.
    await bob.page.clock.setFixedTime(at);
    await bob.page.reload();
    assert.match(await times.first().textContent(), /^\d?\d:\d\d$/);
  });
});
