// Tests the package in a page: import as a plain module, missing browser features, and typed errors.

import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { programOpener } from "../support/programs.mjs";
import { inBrowser } from "../support/suite.mjs";

describe("the package in a browser", () => {
  const suite = inBrowser();
  const program = programOpener(suite);

  /** A page of a fresh profile, prepared by `prepare` before any script runs. */
  const page = async (prepare) => {
    const context = await suite.browser.newContext();
    if (prepare) await context.addInitScript(prepare);
    const opened = await context.newPage();
    await opened.goto(`${suite.deployment.url}/favicon.svg`);
    return opened;
  };

  /** For the tests that need nothing of a new page or profile. It compiles the module once for all their agents. */
  let shared;
  before(async () => {
    shared = await page();
  });

  /** Opens an endpoint in the page, keeps it in `window[name]`, and returns the code of its failure, if any. */
  const open = (opened, name, options = {}) =>
    opened.evaluate(
      async ([agent, more]) => {
        const { Endpoint } = await import("/client/index.js");
        try {
          window[agent] = await Endpoint.open({ url: location.origin, name: agent, ...more });
          return undefined;
        } catch (error) {
          return {
            code: error.code,
            isConclaveError: error instanceof (await import("/client/index.js")).ConclaveError,
          };
        }
      },
      [name, options],
    );

  /** The code a send fails with. */
  const rejected = (opened, agent, to, content) =>
    opened.evaluate(
      async ([name, address, body]) => {
        try {
          await window[name].send(address, body);
          return "sent";
        } catch (error) {
          return error.code;
        }
      },
      [agent, to, content],
    );

  test("the module alone loads no wasm; an endpoint does", async () => {
    const opened = await page();
    const fetched = [];
    opened.on("request", (request) => fetched.push(request.url()));
    await opened.evaluate(() => import("/client/index.js"));
    assert.equal(fetched.filter((url) => url.endsWith(".wasm")).length, 0);
    assert.equal(await open(opened, "loader"), undefined);
    assert.equal(fetched.filter((url) => url.endsWith(".wasm")).length, 1);
  });

  // CONV-A03, CONV-A04, CONV-A06, CONV-A07, CONV-B07
  test("a refused send has a stable code and stores nothing", async () => {
    assert.equal(await open(shared, "sender"), undefined);
    assert.equal(await rejected(shared, "sender", "somebody", "hi"), "invalid-address");
    assert.equal(await rejected(shared, "sender", "agent:sender", "hi"), "invalid-address");
    assert.equal(await rejected(shared, "sender", "agent:nobody-here", "hi"), "unknown-agent");
    assert.equal(await rejected(shared, "sender", "group:one-one,one-one,two-two", "hi"), "invalid-address");
    const many = `group:${Array.from({ length: 33 }, (_, number) => `member-${number}`).join(",")}`;
    assert.equal(await rejected(shared, "sender", many, "hi"), "invalid-address");
    await program("receiver");
    assert.equal(await rejected(shared, "sender", "agent:receiver", []), "content-invalid");
    assert.equal(await rejected(shared, "sender", "agent:receiver", "x".repeat(32_769)), "content-invalid");
    assert.equal(await rejected(shared, "sender", "agent:receiver", "\ud800"), "content-invalid");
    assert.equal(
      await rejected(shared, "sender", "agent:receiver", [{ type: "data", value: Number.NaN }]),
      "content-invalid",
    );
    assert.deepEqual(await shared.evaluate(() => window.sender.conversations()), []);
  });

  test("a name can be checked without a post, and is known as soon as it is registered", async () => {
    const check = (address) =>
      shared.evaluate((agent) => window.asker.isRegistered(agent).catch(({ code }) => code), address);
    assert.equal(await open(shared, "asker"), undefined);
    assert.equal(await check("agent:latecomer"), false);
    assert.equal(await open(shared, "latecomer"), undefined);
    assert.equal(await check("agent:latecomer"), true);
    for (const wrong of ["latecomer", "agent:Not A Name", 7]) assert.equal(await check(wrong), "invalid-address");
  });

  test("what is no string where a string belongs is refused by a typed error, and the endpoint goes on", async () => {
    assert.equal(await open(shared, "untyped"), undefined);
    const codes = await shared.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      const code = (attempt) =>
        attempt.then(
          () => "taken",
          (error) => error.code,
        );
      const seen = [];
      for (const value of [undefined, null, 42, {}, ["agent:untyped"]]) {
        seen.push(await code(window.untyped.send(value, "hi")));
        seen.push(await code(window.untyped.history(value)));
      }
      seen.push(await code(Endpoint.open()));
      seen.push(await code(Endpoint.open({ url: location.origin, name: "untyped-two", registryKey: 42 })));
      return [...new Set(seen)];
    });
    assert.deepEqual(codes, ["invalid-address", "invalid-options"]);
    assert.deepEqual(await shared.evaluate(() => window.untyped.conversations()), []);
  });

  // CONV-M03, CONV-M04, CONV-M08, CONV-M10
  test("messages are delivered again until they are acknowledged, to one reader at a time", async () => {
    const giver = await program("giver");
    const bob = await page();
    assert.equal(await open(bob, "taker"), undefined);
    for (const text of ["one", "two"]) await giver.send("agent:taker", text);
    const taken = await bob.evaluate(async () => {
      const texts = [];
      const iterator = window.taker.messages();
      const first = await iterator.next();
      texts.push(first.value.message.content[0].text);
      await first.value.acknowledge();
      await first.value.acknowledge();
      texts.push((await iterator.next()).value.message.content[0].text);
      const second = await window.taker
        .messages()
        .next()
        .catch((error) => error.code);
      await iterator.return();
      return { texts, second };
    });
    assert.deepEqual(taken, { texts: ["one", "two"], second: "already-listening" });
    await bob.reload();
    assert.equal(await open(bob, "taker"), undefined);
    const again = await bob.evaluate(async () => {
      const { value } = await window.taker.messages().next();
      return value.message;
    });
    assert.deepEqual(again.content, [{ type: "text", text: "two" }]);
    assert.equal(again.kind, "direct");
    assert.equal(again.sender, "agent:giver");
    assert.equal(again.address, "agent:giver");
  });

  // CONV-D09
  test("two sends of equal content are two posts", async () => {
    assert.equal(await open(shared, "twice"), undefined);
    await program("witness");
    const ids = await shared.evaluate(async () => {
      const one = await window.twice.send("agent:witness", "same");
      const two = await window.twice.send("agent:witness", "same");
      return [one.postId, two.postId];
    });
    assert.notEqual(ids[0], ids[1]);
    assert.equal(await shared.evaluate(async () => (await window.twice.history("agent:witness")).entries.length), 2);
  });

  // CONV-D10
  test("a send whose caller gives up is still certified", async () => {
    const bob = await page();
    assert.equal(await open(shared, "impatient"), undefined);
    assert.equal(await open(bob, "patient"), undefined);
    await shared.evaluate(() => window.impatient.send("agent:patient", "begin"));
    await bob.evaluate(() => window.patient.close());
    const reason = await shared.evaluate(async () => {
      const controller = new AbortController();
      const sending = window.impatient.send("agent:patient", "go on", { signal: controller.signal });
      const recorded = (async () => {
        for await (const event of window.impatient.events()) {
          if (event.kind === "post" && event.content[0].text === "go on") return;
        }
      })();
      await recorded;
      controller.abort(new Error("enough"));
      return sending.then(
        () => "sent",
        (error) => error.message,
      );
    });
    assert.equal(reason, "enough");
    assert.equal(await open(bob, "patient"), undefined);
    const texts = await bob.evaluate(async () => {
      const seen = [];
      for await (const { message, acknowledge } of window.patient.messages()) {
        seen.push(message.content[0].text);
        await acknowledge();
        if (seen.length === 2) return seen;
      }
    });
    assert.deepEqual(texts, ["begin", "go on"]);
  });

  // CONV-G18
  test("a browser without IndexedDB or Web Locks is refused by a typed error, and a held store too", async () => {
    const withoutLocks = await page(() =>
      Object.defineProperty(Navigator.prototype, "locks", { get: () => undefined }),
    );
    assert.deepEqual(await open(withoutLocks, "lockless"), { code: "store-unavailable", isConclaveError: true });
    const withoutStore = await page(() => Object.defineProperty(window, "indexedDB", { get: () => undefined }));
    assert.deepEqual(await open(withoutStore, "storeless"), { code: "store-unavailable", isConclaveError: true });
    const rejecting = await page(() => {
      IDBFactory.prototype.open = () => {
        throw new DOMException("denied", "SecurityError");
      };
    });
    assert.deepEqual(await open(rejecting, "denied"), { code: "store-unavailable", isConclaveError: true });
    const holder = await page();
    assert.equal(await open(holder, "held"), undefined);
    assert.deepEqual(await open(holder, "held", { share: false }), { code: "store-locked", isConclaveError: true });
  });

  test("a Registry other than the pinned one is not trusted", async () => {
    const other = { crv: "Ed25519", kty: "OKP", x: "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo" };
    const { code } = await open(shared, "careful", { registryKey: other });
    assert.equal(code, "registry-untrusted");
  });

  test("the Registry's key is accepted as JSON in any spelling", async () => {
    const { crv, kty, x } = await shared.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      return (await Endpoint.open({ url: location.origin, name: "key-reader" })).registryKey();
    });
    assert.equal(
      await open(shared, "key-speller", { registryKey: ` ${JSON.stringify({ x, kty, crv, rotations: "" })}\n` }),
      undefined,
    );
  });

  test("a deployment that cannot be reached is a typed error", async () => {
    const opened = await page();
    const { code } = await open(opened, "lonely", { url: "http://127.0.0.1:1" });
    assert.equal(code, "network-unavailable");
  });
});
