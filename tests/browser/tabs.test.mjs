// Tests several tabs that share one agent. One tab owns the store and serves the others, and another takes over when
// the owning tab goes away.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { PROTOCOL } from "../../target/client-package/dist/tabs/protocol.js";
import { programOpener } from "../support/programs.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";
import { until } from "../support/until.mjs";

describe("multiple tabs", () => {
  const suite = inBrowser();

  const { tab, open, tabs, listen, holds, send, history, beginSends, allCertified, crash } = tabHelpers(suite);
  const program = programOpener(suite);

  test("sendOnce() with the same key creates one post, across two tabs and a change of owning tab", async () => {
    await program("shop");
    const [owner, other] = await tabs(2, "buyer");
    const order = (page) =>
      page.evaluate(async () => (await window.endpoint.sendOnce("agent:shop", "order", "once")).postId);
    const [postId, ofOther] = await Promise.all([owner, other].map(order));
    await owner.close();
    const found = await other.evaluate(() => window.endpoint.findSent("agent:shop", "order"));
    assert.deepEqual([ofOther, found.postId, await order(other)], [postId, postId, postId]);
    assert.deepEqual(await history(other, "agent:shop"), ["once"]);
  });

  // CONV-G18
  test("an attached tab sends, reads and reports errors the same way as the owning tab", async () => {
    await program("mirror");
    const [owner, other] = await tabs(2, "double");
    await send(owner, "agent:mirror", "from the owner");
    await send(other, "agent:mirror", "from the other");
    const both = ["from the owner", "from the other"];
    assert.deepEqual(await history(owner, "agent:mirror"), both);
    assert.deepEqual(await history(other, "agent:mirror"), both);
    const seen = (page) =>
      page.evaluate(async () => {
        const { ConclaveError } = await import("/client/index.js");
        const caught = (attempt) =>
          attempt.then(
            () => "none",
            (error) => error,
          );
        const rejected = await caught(window.endpoint.send("agent:nobody-here", "hi"));
        const missing = await caught(window.endpoint.export("agent:stranger"));
        const controller = new AbortController();
        const sending = window.endpoint.send("agent:mirror", "given up", { signal: controller.signal });
        controller.abort(new RangeError("enough"));
        const aborted = await caught(sending);
        const {
          entries: [entry],
        } = await window.endpoint.history("agent:mirror");
        return [
          rejected instanceof ConclaveError,
          rejected.code,
          rejected.message,
          rejected.retryable,
          missing instanceof ConclaveError,
          missing.code,
          aborted instanceof RangeError,
          aborted.message,
          (await window.endpoint.proof("agent:mirror", entry.postId)).recordHash === entry.recordHash,
          (await window.endpoint.conversations()).length,
        ];
      });
    const expected = await seen(owner);
    assert.deepEqual(expected.slice(0, 2), [true, "unknown-agent"]);
    assert.deepEqual(expected.slice(4), [true, "not-found", true, "enough", true, 1]);
    assert.deepEqual(await seen(other), expected);
  });

  // CONV-M08
  test("only one tab can read messages() at a time, and another can once it stops or crashes", async () => {
    const mirror = await program("speaker");
    const [owner, second, third] = await tabs(3, "audience");
    const attempt = (page) =>
      page.evaluate(() => {
        window.reading = window.endpoint.messages();
        return window.reading.next().then(
          ({ value }) => value?.message.content[0].text,
          (error) => `${error.name} ${error.code}`,
        );
      });
    await mirror.send("agent:audience", "one");
    assert.equal(await attempt(second), "one");
    assert.equal(await attempt(owner), "ConclaveError already-listening");
    assert.equal(await attempt(third), "ConclaveError already-listening");
    await second.evaluate(() => window.reading.return());
    assert.equal(await attempt(third), "one");
    await crash(third);
    assert.equal(await attempt(owner), "one");
  });

  test("a tab reports its role changes and receives the owning tab's post events", async () => {
    await program("shown");
    const [owner, other] = await tabs(2, "showing", { worker: false });
    const roles = (page) => page.evaluate(() => window.endpoint.state.role);
    assert.deepEqual([await roles(owner), await roles(other)], ["owner", "attached"]);
    await other.evaluate(() => {
      window.reported = [];
      void (async () => {
        for await (const event of window.endpoint.events())
          window.reported.push(event.kind === "post" ? event.stage : (event.role ?? event.state));
      })();
    });
    await send(owner, "agent:shown", "seen by both");
    await until("the other tab to be told of the post", () =>
      other.evaluate(() => window.reported.includes("certified")),
    );
    await owner.close();
    await until("the other tab to be the owner", async () => (await roles(other)) === "owner");
    assert.deepEqual(
      (await other.evaluate(() => window.reported)).filter((word) => ["owner", "attached", "waiting"].includes(word)),
      ["attached", "waiting", "owner"],
    );
  });

  for (const [how, end] of [
    ["is closed", (page) => page.close()],
    ["crashes", crash],
    ["closes its endpoint", (page) => page.evaluate(() => window.endpoint.close())],
  ]) {
    // CONV-M04, CONV-M10, CONV-D11
    test(`when the owning tab ${how}, another tab keeps sending and receiving without loss or duplicates`, async () => {
      const suffix = how.replaceAll(" ", "-");
      const mirror = await program(`peer-${suffix}`);
      const [owner, other] = await tabs(2, `agent-${suffix}`);
      const answer = async (texts) => {
        for (const text of texts) await mirror.send(`agent:agent-${suffix}`, text);
      };
      await listen(other, 2);
      const before = ["b0", "b1", "b2"];
      await answer(before);
      await holds(other, before);
      const bodies = Array.from({ length: 6 }, (_, at) => `post ${at}`);
      await beginSends(other, `agent:peer-${suffix}`, bodies);
      const more = ["a0", "a1", "a2"];
      await Promise.all([end(owner), answer(more)]);
      await allCertified(other, `agent:peer-${suffix}`);
      await holds(other, [...before, ...more]);
      const held = await history(other, `agent:peer-${suffix}`);
      assert.deepEqual(
        held.filter((text) => text.startsWith("post")),
        bodies,
      );
      assert.deepEqual([...held].sort(), [...before, ...more, ...bodies].sort());
    });
  }

  test("store ownership passes through five tabs in turn, and the remaining tabs keep working", async () => {
    const mirror = await program("witness-of-five");
    const pages = await tabs(5, "five");
    await listen(pages[4]);
    const expected = [];
    while (pages.length > 1) {
      const text = `with ${pages.length}`;
      await mirror.send("agent:five", text);
      expected.push(text);
      await pages.shift().close();
      await Promise.all(pages.map((page, at) => send(page, "agent:witness-of-five", `${text} from ${at}`)));
      await holds(pages.at(-1), expected);
    }
    assert.equal((await history(pages[0], "agent:witness-of-five")).length, 4 + 4 + 3 + 2 + 1);
  });

  test("a page releases the store on `pagehide`, and its calls resume on `pageshow`", async () => {
    await program("asider");
    const [owner, other] = await tabs(2, "aside");
    await owner.evaluate(() => {
      window.dispatchEvent(new PageTransitionEvent("pagehide", { persisted: true }));
      window.waiting = window.endpoint.send("agent:asider", "asked while aside");
    });
    await send(other, "agent:asider", "by the next owner");
    assert.deepEqual(await history(other, "agent:asider"), ["by the next owner"]);
    await owner.evaluate(() => {
      window.dispatchEvent(new PageTransitionEvent("pageshow", { persisted: true }));
      return window.waiting;
    });
    assert.deepEqual(await history(owner, "agent:asider"), ["by the next owner", "asked while aside"]);
  });

  test("open() fails with a typed error if a tab's options conflict or either tab sets `share: false`", async () => {
    const [owner] = await tabs(1, "strict", { storageName: "one store" });
    const other = await tab(owner.context());
    assert.equal(await open(other, "stricter", { storageName: "one store" }), "ConclaveError wrong-store");
    const key = "urn:ietf:params:oauth:jwk-thumbprint:sha-256:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";
    assert.equal(
      await open(other, "strict", { storageName: "one store", registryKey: key }),
      "ConclaveError wrong-store",
    );
    assert.equal(await open(other, "strict", { storageName: "one store", share: false }), "ConclaveError store-locked");
    assert.equal(await open(other, "strict", { storageName: "one store" }), undefined);
    const [selfish] = await tabs(1, "selfish", { share: false });
    const guest = await tab(selfish.context());
    assert.equal(await open(guest, "selfish"), "ConclaveError store-locked");
  });

  test("close() ends pending calls and rejects new ones, in both the owning tab and an attached tab", async () => {
    const [owner, other] = await tabs(2, "leaver");
    const left = (page) =>
      page.evaluate(async () => {
        const caught = (attempt) =>
          attempt.then(
            () => "none",
            (error) => `${error.name} ${error.code}`,
          );
        const reading = window.endpoint.messages();
        const next = reading.next();
        const closing = window.endpoint.close();
        const during = caught(window.endpoint.send("agent:nobody-here", "hi"));
        await closing;
        return [
          (await next).done,
          ["ConclaveError closed", "ConclaveError delivery-pending", "ConclaveError unknown-agent"].includes(
            await during,
          ),
          await caught(window.endpoint.send("agent:nobody-here", "hi")),
          await caught(window.endpoint.conversations()),
          (await window.endpoint.messages().next()).done,
          await window.endpoint.closed,
        ];
      });
    const expected = [true, true, "ConclaveError closed", "ConclaveError closed", true, undefined];
    assert.deepEqual(await left(other), expected);
    assert.deepEqual(await left(owner), expected);
    assert.equal(
      await owner.evaluate(async () => (await navigator.locks.query()).held.length),
      0,
      "nothing is held any more",
    );
    assert.equal(await open(other, "leaver"), undefined, "the store is free");
  });

  test("a tab over the limit of 256 connected tabs is rejected with `store-locked`", async () => {
    const [owner, second] = await tabs(2, "crowded", { worker: false });
    // Fill all remaining slots with fake tabs, each holding its liveness lock.
    await second.evaluate(
      async ([store, protocol]) => {
        const channel = new BroadcastChannel(`conclave/${store}`);
        for (let at = 1; at < 256; at += 1) {
          const name = `conclave-tab/${store}/${at}`;
          await new Promise((held) => void navigator.locks.request(name, () => new Promise(held)));
          const tabChannel = new BroadcastChannel(name);
          const welcome = new Promise((resolve) => tabChannel.addEventListener("message", resolve, { once: true }));
          channel.postMessage({ protocol, kind: "hello", tab: String(at) });
          await welcome;
          tabChannel.close();
        }
      },
      [`conclave ${suite.deployment.url} crowded`, PROTOCOL],
    );
    const one = await tab(owner.context());
    const rejection = await one.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      const error = await Endpoint.open({ url: location.origin, name: "crowded" }).catch((thrown) => thrown);
      return [error.name, error.code, error.retryable, error.message];
    });
    assert.deepEqual(rejection.slice(0, 3), ["ConclaveError", "store-locked", true]);
    assert.match(rejection[3], /limit of 256 connected tabs/);
    assert.deepEqual(
      await second.evaluate(() => window.endpoint.conversations()),
      [],
      "those that are served still are",
    );
  });

  test("a tab releases its locks and rejects pending calls even if closing the endpoint fails", async () => {
    const page = await tab(await suite.browser.newContext());
    const seen = await page.evaluate(async () => {
      const { TabClient } = await import("/client/tabs/tab_client.js");
      const { browser: host } = await import("/client/hosts/browser/browser.js");
      let asked = 0;
      /** Simulates a wasm module that has trapped: closing it fails, and calls never resolve. */
      const run = async () => ({
        closed: new Promise(() => undefined),
        answered: () => new Promise(() => undefined),
        close: () => Promise.reject(new RangeError("trapped")),
        watch: () => () => undefined,
        call: (operation) => (operation === "name" ? "trapped" : ((asked += 1), new Promise(() => undefined))),
      });
      const client = TabClient.join({ host, store: "trapped", agent: { name: "" }, isShared: true, run });
      await client.waitUntilOpen(undefined);
      const call = client.call("conversations", []).catch((error) => error.code);
      const closing = await client.close().catch((error) => error.message);
      return [asked, closing, await call, await client.closed];
    });
    assert.deepEqual(seen, [1, "trapped", "closed", undefined]);
    assert.equal(
      await page.evaluate(async () => (await navigator.locks.query()).held.length),
      0,
      "nothing is held any more",
    );
  });

  for (const worker of [true, false]) {
    test(`tabs respond to an older release but close for a newer one (${worker ? "with" : "without"} workers)`, async () => {
      const name = `mixed-${worker}`;
      const [owner, attached] = await tabs(2, name, worker ? {} : { worker });
      const store = `conclave/conclave ${suite.deployment.url} ${name}`;
      const foreign = await tab(owner.context());
      const answer = await foreign.evaluate(
        ([store, protocol]) => {
          const channel = new BroadcastChannel(store);
          channel.postMessage("nonsense");
          channel.postMessage({ protocol, kind: "owner", epoch: 7 });
          channel.postMessage({ protocol: protocol - 1, kind: "hello", tab: "older" });
          return new Promise((resolve) => (channel.onmessage = ({ data }) => resolve(data)));
        },
        [store, PROTOCOL],
      );
      assert.partialDeepStrictEqual(answer, { protocol: PROTOCOL, kind: "owner", state: "open" });
      assert.deepEqual(await attached.evaluate(() => window.endpoint.conversations()), []);

      await foreign.evaluate(
        ([store, protocol]) => {
          new BroadcastChannel(store).postMessage({ protocol, kind: "hello", tab: "newer" });
          return navigator.locks.request(store, () => undefined);
        },
        [store, PROTOCOL + 1],
      );
      for (const page of [owner, attached]) {
        const ending = await page.evaluate(() =>
          window.endpoint.closed.then(({ code, message }) => `${code}: ${message}`),
        );
        assert.match(ending, /^newer-schema: .*reload this page/);
      }
    });
  }
});
