// Tests that posts are certified and read in call order, regardless of what each call had to wait for.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { CALLS_OVER_HTTP } from "../support/deployment.mjs";
import { programOpener } from "../support/programs.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";
import { until } from "../support/until.mjs";

const TEXTS = ["1", "2", "3"];
const LOOKUP = "**/conclave.registry.v1.RegistryService/Lookup";

describe("the order of posts", () => {
  const suite = inBrowser({ variables: CALLS_OVER_HTTP });
  const { open, tabs, listen, holds, send, history, beginSends, outcomes } = tabHelpers(suite);
  const program = programOpener(suite);

  /** Intercepts the first lookup that `begin` triggers, and returns its pending route. Later lookups pass through. */
  async function holdLookup(page, begin) {
    let held;
    await page.route(LOOKUP, (route) => (held === undefined ? (held = route) : route.continue()));
    await begin();
    return until("a lookup", () => held);
  }

  test("a slow lookup neither reorders the first posts nor delays another conversation", async () => {
    const [alice] = await tabs(1, "slow-a");
    const [bob] = await tabs(1, "slow-b");
    await program("slow-c");
    const lookup = await holdLookup(alice, () => beginSends(alice, "group:slow-b,slow-c", ["1", "2"]));
    // These two sends cache both members' agent cards, so sending "3" below needs no lookup.
    await send(alice, "agent:slow-c", "aside");
    await send(alice, "agent:slow-b", "aside");
    await listen(bob);
    await holds(bob, ["aside"]);
    await beginSends(alice, "group:slow-c,slow-b", ["3"]);
    await lookup.continue();
    await holds(bob, ["aside", ...TEXTS]);
  });

  test("a failed lookup fails every send that waited for it, so the history has no gap", async () => {
    const [alice] = await tabs(1, "gap-a");
    await program("gap-b");
    const lookup = await holdLookup(alice, () => beginSends(alice, "agent:gap-b", TEXTS));
    await lookup.abort();
    assert.deepEqual(
      await outcomes(alice),
      TEXTS.map(() => "ConclaveError network-unavailable"),
    );
    await send(alice, "agent:gap-b", "again");
    assert.deepEqual(await history(alice, "agent:gap-b"), ["again"]);
  });

  test("sends with and without a signal keep their order when another tab takes over", async () => {
    const [owner, other] = await tabs(2, "signal-a");
    await program("signal-b");
    await holdLookup(owner, () =>
      other.evaluate(() => {
        const send = (text, signal) => window.endpoint.send("agent:signal-b", text, { signal });
        const { signal } = (window.abort = new AbortController());
        const sends = [send("1", new AbortController().signal), send("aborted", signal), send("2"), send("3")];
        window.outcomes = Promise.allSettled(sends).then((all) => all.map(({ status }) => status));
      }),
    );
    await other.evaluate(() => window.abort.abort());
    await owner.close();
    assert.deepEqual(await outcomes(other), ["fulfilled", "rejected", "fulfilled", "fulfilled"]);
    assert.deepEqual(await history(other, "agent:signal-b"), TEXTS);
  });

  test("posts whose proposal was lost keep their order across a reload", async () => {
    const [alice] = await tabs(1, "lost-a");
    await program("lost-b");
    await alice.route("**/Publish", (route) => route.abort());
    await beginSends(alice, "agent:lost-b", TEXTS);
    await until("the posts to be stored", () => alice.evaluate(() => window.endpoint.state.posts.length === 3));
    await alice.reload();
    await alice.unrouteAll();
    assert.equal(await open(alice, "lost-a"), undefined);
    await send(alice, "agent:lost-b", "4");
    assert.deepEqual(await history(alice, "agent:lost-b"), [...TEXTS, "4"]);
  });

  test("concurrent next() calls on messages() receive the messages in call order", async () => {
    const [alice] = await tabs(1, "read-a");
    const [bob] = await tabs(1, "read-b");
    await bob.evaluate(() => {
      const messages = window.endpoint.messages();
      window.texts = [];
      for (const call of [0, 1, 2])
        void messages.next().then(({ value }) => (window.texts[call] = value.message.content[0].text));
    });
    await send(alice, "agent:read-b", ...TEXTS);
    await holds(bob, TEXTS);
  });
});
