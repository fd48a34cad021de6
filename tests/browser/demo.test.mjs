// Two agents talk through the demo in real windows. The tests share the conversation, and each adds its posts to `texts`.

import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { demoOf } from "../support/demo.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

describe("the demo", () => {
  const { pair } = demoOf(inBrowser());
  let alice, bob;
  before(async () => {
    [alice, bob] = await pair();
  });

  /** The certified posts of the conversation. */
  const texts = ["first"];
  const grownBy = (...more) => {
    texts.push(...more);
    return texts;
  };

  // CONV-E13, CONV-M06
  test("two windows talk, and both hold the same certified posts in the same order", async () => {
    await bob.say("second");
    await alice.holds(grownBy("second"));
    await alice.say("third");
    await bob.holds(grownBy("third"));
    await alice.holds(texts);
    assert.deepEqual(alice.said, []);
    assert.deepEqual(bob.said, []);
  });

  test("an open post shows its hashes and signers, and verifies in the browser", async () => {
    const post = bob.page.getByTestId("post").first();
    await post.getByTestId("proof-summary").click();
    assert.match(await post.getByTestId("record-hash").textContent(), /^rch_[A-Za-z0-9_-]{43}$/);
    assert.equal(await post.getByTestId("action-signers").locator("dt").count(), 2);
    assert.equal(await post.getByTestId("durability-signers").locator("dt").count(), 2);
    await post.getByTestId("verify").click();
    await post.getByTestId("verdict").waitFor();
    assert.equal(await post.getByTestId("verdict").getAttribute("data-valid"), "true");
    const own = alice.page.getByTestId("post").first();
    await own.getByTestId("proof-summary").click();
    assert.equal(
      await own.getByTestId("record-hash").textContent(),
      await post.getByTestId("record-hash").textContent(),
    );
  });

  test("both windows show the same safety number and picture", async () => {
    const [ofAlice, ofBob] = await Promise.all(
      [alice, bob].map(async ({ page }) => {
        await page.getByTestId("safety-summary").click();
        return [
          await page.getByTestId("safety-number").textContent(),
          await page.getByTestId("safety-picture").evaluate((canvas) => canvas.toDataURL()),
        ];
      }),
    );
    assert.match(ofAlice[0], /^\d{5}( \d{5}){11}$/);
    assert.deepEqual(ofAlice, ofBob);
  });

  // CONV-D01, CONV-D05
  test("posts written by both at once are all certified, in one order", async () => {
    await Promise.all([alice.say("from alice"), bob.say("from bob")]);
    const order = await until("two more certified posts", async () => {
      const posts = await alice.posts();
      const isDone = posts.length === texts.length + 2 && posts.every(({ stage }) => stage === "certified");
      return isDone && posts.slice(-2).map(({ text }) => text);
    });
    assert.deepEqual(order.toSorted(), ["from alice", "from bob"]);
    await alice.holds(grownBy(...order));
    await bob.holds(texts);
  });

  test("the Enter that ends an input method's composition sends nothing", async () => {
    const input = alice.page.getByTestId("post-input");
    await input.fill("日本");
    await input.dispatchEvent("keydown", { key: "Enter", isComposing: true });
    // Safari fires the events in this order.
    await input.dispatchEvent("compositionend");
    await input.dispatchEvent("keydown", { key: "Enter", keyCode: 229 });
    assert.equal(await input.inputValue(), "日本");
    await input.fill("日本語");
    await input.press("Enter");
    await bob.holds(grownBy("日本語"));
    await alice.holds(texts);
  });

  test("16,000 combining marks are shortened, and clipped to their post", async () => {
    await alice.say(`x${"\u030d".repeat(16_000)}`);
    await bob.holds(grownBy(`x${"\u030d".repeat(8)}⟨U+030D and 15991 more hidden⟩`));
    await alice.holds(texts);
    // Comparing pixels would prove nothing on a machine whose fonts do not stack marks.
    assert.equal(
      await bob.page
        .getByTestId("post-text")
        .last()
        .evaluate((text) => getComputedStyle(text).overflow),
      "hidden",
    );
  });
});
