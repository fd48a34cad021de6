// Tests safety numbers, the wrapped seed, and moving an agent between browser profiles.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { describe, test } from "node:test";
import { AgentWindow } from "../support/browser.mjs";
import { CALLS_OVER_HTTP, Deployment } from "../support/deployment.mjs";
import { storesInPage } from "../support/stores.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";
import { until } from "../support/until.mjs";

const PASSPHRASE = "five words that nobody guesses";
const variables = { ...CALLS_OVER_HTTP, CONCLAVE_REGISTRY_SEED: Buffer.alloc(32, 7).toString("base64url") };

describe("agent keys", () => {
  const suite = inBrowser({ variables });
  const { tab, open, tabs, peer, send, listen, holds, history, beginSends, crash } = tabHelpers(suite);

  const emptyProfile = async () => tab(await suite.browser.newContext());

  /**
   * Calls a static method of `Endpoint` or a method of the page's endpoint. Files are passed as base64. If the call
   * fails, returns the error's name and code.
   */
  const call = (page, method, ...args) =>
    page.evaluate(
      async ([name, given]) => {
        const { Endpoint } = await import("/client/index.js");
        if (name === "transferIn") given[0] = Uint8Array.from(atob(given[0]), (character) => character.charCodeAt(0));
        const result = await (name in Endpoint ? Endpoint : window.endpoint)
          [name](...given)
          .catch((error) => `${error.name} ${error.code}`);
        if (result instanceof Blob)
          return btoa(
            Array.from(new Uint8Array(await result.arrayBuffer()), (byte) => String.fromCharCode(byte)).join(""),
          );
        if (!(result instanceof Endpoint)) return result;
        window.endpoint = result;
        return "open";
      },
      [method, args],
    );
  const keyChanges = (page) => page.evaluate(() => window.endpoint.state.keyChanges);
  const databases = (page) => page.evaluate(async () => (await indexedDB.databases()).map(({ name }) => name));

  test("both agents compute the same safety number, before and after their first post", async () => {
    const alice = await peer("same-a");
    const bob = await peer("same-b");
    const number = await call(alice, "safetyNumber", "agent:same-b");
    assert.match(number, /^\d{5}( \d{5}){11}$/);
    await send(bob, "agent:same-a", "hello");
    assert.deepEqual(
      [await call(alice, "safetyNumber", "agent:same-b"), await call(bob, "safetyNumber", "agent:same-a")],
      [number, number],
    );
    assert.deepEqual(await keyChanges(alice), []);
    assert.equal(await call(alice, "safetyNumber", "agent:nobody"), "ConclaveError unknown-agent");
    for (const wrong of ["agent:same-a", "group:same-b,other", 7])
      assert.equal(await call(alice, "safetyNumber", wrong), "ConclaveError invalid-address");
  });

  test("a forged key from the Registry changes the safety number, and the real key triggers a warning", async (t) => {
    // Start a second Registry with the same signing key, which signs an impostor's agent card.
    const liar = await Deployment.start({ shards: 1, variables });
    t.after(() => liar.stop());
    await tabs(1, "lied-b", { url: liar.url });
    const alice = await peer("lied-a");
    const bob = await peer("lied-b");
    const askLiar = async (route) =>
      route.fulfill({ response: await route.fetch({ url: liar.url + new URL(route.request().url()).pathname }) });
    await alice.route("**/Lookup", askLiar, { times: 1 });
    const real = await call(bob, "safetyNumber", "agent:lied-a");
    const deceived = await call(alice, "safetyNumber", "agent:lied-b");
    assert.equal(deceived.slice(0, 35), real.slice(0, 35));
    assert.notEqual(deceived, real);

    await send(bob, "agent:lied-a", "it is me");
    const [{ address, keys }] = await until(
      "the event",
      async () => (await keyChanges(alice)).length === 1 && keyChanges(alice),
    );
    assert.deepEqual([address, new Set(keys).size], ["agent:lied-b", 2]);
    const hash = createHash("sha256").update(`conclave/v1/safety-number\0${address}\0${keys[1]}`).digest("hex");
    assert.equal(
      BigInt(real.replaceAll(" ", "").slice(30)),
      BigInt(`0x${hash}`) % 10n ** 30n,
      "the documented formula",
    );
    assert.equal(new Set([real, deceived, await call(alice, "safetyNumber", address)]).size, 3);

    await alice.close();
    const demo = await AgentWindow.open(alice.context(), suite.deployment.url, "lied-a");
    await demo.join(address);
    await demo.page
      .locator(".conclave-notice")
      .filter({ hasText: "The key that identifies lied-b has changed" })
      .waitFor();
  });

  test("the wrapping key cannot be exported, and a copy of the store does not open without it", async () => {
    const [page] = await tabs(1, "wrapped", { storageName: "original" });
    await page.evaluate(storesInPage);
    const rejection = await page.evaluate(async () => {
      await window.stores.load("copy", await window.stores.dump("original"));
      let key;
      await window.stores.change(
        "original key",
        ["key"],
        async (table, { answered }) => (key = await answered(table("key").get(["key"]))),
      );
      return crypto.subtle.exportKey("raw", key).catch((error) => error.name);
    });
    assert.equal(rejection, "InvalidAccessError");
    assert.equal(await open(page, "wrapped", { storageName: "copy" }), "ConclaveError agent-lost");
  });

  test("a transfer closes all tabs, keeps history, unread messages and unsent posts, and is reversible", async () => {
    const bob = await peer("stays");
    const [first, second] = await tabs(2, "moves");
    await send(bob, "agent:moves", "unread");
    await until("the post to arrive", async () => (await history(first, "agent:stays")).length === 1);
    await call(bob, "close");
    await beginSends(first, "agent:stays", ["unsent"]);
    await until("the post to be recorded", () => first.evaluate(() => window.endpoint.state.posts.length === 1));
    const file = await call(second, "transferOut", PASSPHRASE);
    for (const page of [first, second])
      assert.equal(await page.evaluate(async () => (await window.endpoint.closed).code), "moved");
    assert.equal(await open(first, "moves"), "ConclaveError moved");
    assert.equal(await call(first, "transferIn", file, PASSPHRASE), "ConclaveError wrong-store");

    const there = await emptyProfile();
    assert.equal(await open(there, "moves"), "ConclaveError name-taken", "this attempt must not block the arrival");
    assert.equal(await call(there, "transferIn", file, PASSPHRASE), "open");
    assert.equal(await call(there, "transferIn", file, PASSPHRASE), "ConclaveError already-exists");
    await listen(there);
    await holds(there, ["unread"]);
    assert.equal(await open(bob, "stays"), undefined);
    await send(there, "agent:stays", "there");

    const back = await call(there, "transferOut", PASSPHRASE);
    assert.equal(await call(there, "transferIn", file, PASSPHRASE), "ConclaveError already-exists");
    assert.equal(await call(first, "transferIn", back, PASSPHRASE), "open");
    await send(first, "agent:stays", "back");
    assert.deepEqual(await history(first, "agent:stays"), ["unread", "unsent", "there", "back"]);
  });

  test("a crash during transferOut() and a full disk during transferIn() lose no data", async () => {
    const store = { storageName: "crashes" };
    const [page] = await tabs(1, "crashes", { ...store, worker: false });
    await page.evaluate(
      (passphrase) =>
        new Promise((resolve) => {
          SubtleCrypto.prototype.encrypt = () => new Promise(() => resolve());
          void window.endpoint.transferOut(passphrase);
        }),
      PASSPHRASE,
    );
    await crash(page);
    const again = await tab(page.context());
    assert.equal(await call(again, "inspect", store), "moved");
    // Add enough rows that the transfer file spans several pages.
    await again.evaluate(storesInPage);
    await again.evaluate(() =>
      window.stores.change("crashes", ["local"], (table, { bytes }) => {
        for (let row = 0; row < 600; row += 1) table("local").put(bytes(`line\n${row}`), ["extra", row]);
      }),
    );
    const file = await call(again, "recreateTransferFile", store, "another caf\u00e9 passphrase");

    const there = await emptyProfile();
    await there.evaluate(() => {
      const { put } = IDBObjectStore.prototype;
      let puts = 0;
      IDBObjectStore.prototype.put = function (...row) {
        if ((puts += 1) === 300) throw new QuotaExceededError();
        return put.apply(this, row);
      };
    });
    const arrive = () => call(there, "transferIn", file, "another cafe\u0301 passphrase", store);
    assert.equal(await arrive(), "ConclaveError quota-exceeded");
    assert.equal(await call(there, "inspect", store), "create");
    assert.equal(await arrive(), "open");
    await there.evaluate(storesInPage);
    const extra = await there.evaluate(async () =>
      (await window.stores.dump("crashes")).stores.local.filter(([key]) => key[0] === "extra"),
    );
    assert.deepEqual(
      extra,
      Array.from({ length: 600 }, (_, row) => [["extra", row], `line\n${row}`]),
    );
  });

  test("a rejected transferOut() or transferIn() fails with a typed error and changes nothing", async () => {
    const store = { storageName: "one store" };
    const [page] = await tabs(1, "refused", store);
    assert.equal(await call(page, "transferOut", "short"), "ConclaveError invalid-options");
    for (const options of [store, { storageName: "none" }])
      assert.equal(await call(page, "recreateTransferFile", options, PASSPHRASE), "ConclaveError not-found");
    assert.deepEqual(await call(page, "conversations"), []);
    const file = await call(page, "transferOut", PASSPHRASE);
    const bytes = Buffer.from(file, "base64");
    assert.equal(bytes.includes("refused"), false);

    const there = await emptyProfile();
    assert.equal(await call(there, "transferIn", file, "another passphrase"), "ConclaveError wrong-passphrase");
    assert.equal(
      await call(there, "transferIn", file, PASSPHRASE, { credential: "secret" }),
      "ConclaveError invalid-options",
    );
    const flipped = (at) => Buffer.from(bytes).fill(bytes[at] ^ 0x80, at, at + 1);
    const damaged = {
      empty: Buffer.alloc(0),
      magic: flipped(0),
      salt: flipped(20),
      length: flipped(84),
      content: flipped(100),
      "no first page": Buffer.concat([bytes.subarray(0, 84), bytes.subarray(88 + bytes.readUInt32BE(84))]),
      "no last frame": bytes.subarray(0, -20),
      "too long": Buffer.concat([bytes, Buffer.alloc(1)]),
    };
    for (const [damage, content] of Object.entries(damaged)) {
      assert.equal(
        await call(there, "transferIn", content.toString("base64"), PASSPHRASE),
        "ConclaveError invalid-file",
        damage,
      );
    }
    assert.deepEqual(await databases(there), []);
    assert.equal(await open(there, "resident", store), undefined);
    assert.equal(await call(there, "transferIn", file, PASSPHRASE, store), "ConclaveError wrong-store");
    assert.deepEqual(await call(there, "conversations"), []);
  });
});
