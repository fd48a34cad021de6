// Tests the package in a page: import as a plain module, missing browser features, and typed errors.

import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { programOpener } from "../support/programs.mjs";
import { inBrowser } from "../support/suite.mjs";

describe("the package in a browser", () => {
  const suite = inBrowser();
  const program = programOpener(suite);

  /** Opens a page in a fresh browser profile, and runs `prepare` in it before any other script. */
  const page = async (prepare) => {
    const context = await suite.browser.newContext();
    if (prepare) await context.addInitScript(prepare);
    const opened = await context.newPage();
    await opened.goto(`${suite.deployment.url}/favicon.svg`);
    return opened;
  };

  /**
   * A page shared by the tests that do not need a fresh page or profile, so that the wasm module is compiled once for
   * all their agents.
   */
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

  /** Sends `content` and returns the error code, or "sent" if the send succeeds. */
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

  test("importing the package does not load the wasm module, but opening an endpoint does", async () => {
    const opened = await page();
    const fetched = [];
    opened.on("request", (request) => fetched.push(request.url()));
    await opened.evaluate(() => import("/client/index.js"));
    assert.equal(fetched.filter((url) => url.endsWith(".wasm")).length, 0);
    assert.equal(await open(opened, "loader"), undefined);
    assert.equal(fetched.filter((url) => url.endsWith(".wasm")).length, 1);
  });

  // CONV-A03, CONV-A04, CONV-A06, CONV-A07, CONV-B07
  test("a rejected send() has a stable error code and stores nothing", async () => {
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

  test("isRegistered() returns false for an unknown name, and true as soon as it is registered", async () => {
    const check = (address) =>
      shared.evaluate((agent) => window.asker.isRegistered(agent).catch(({ code }) => code), address);
    assert.equal(await open(shared, "asker"), undefined);
    assert.equal(await check("agent:latecomer"), false);
    assert.equal(await open(shared, "latecomer"), undefined);
    assert.equal(await check("agent:latecomer"), true);
    for (const wrong of ["latecomer", "agent:Not A Name", 7]) assert.equal(await check(wrong), "invalid-address");
  });

  test("non-string arguments are rejected with a typed error, and the endpoint remains usable", async () => {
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
  test("messages() redelivers a message until it is acknowledged, and allows one reader at a time", async () => {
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
  test("sending the same content twice creates two posts", async () => {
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
  test("a recorded post is still certified after its send() is aborted", async () => {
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
  test("open() fails with a typed error without IndexedDB or Web Locks, or if the store is locked", async () => {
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

  test("open() fails with `registry-untrusted` if the Registry's key differs from the pinned key", async () => {
    const other = { crv: "Ed25519", kty: "OKP", x: "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo" };
    const { code } = await open(shared, "careful", { registryKey: other });
    assert.equal(code, "registry-untrusted");
  });

  test("`registryKey` accepts a JSON string regardless of property order and whitespace", async () => {
    const { crv, kty, x } = await shared.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      return (await Endpoint.open({ url: location.origin, name: "key-reader" })).registryKey();
    });
    assert.equal(
      await open(shared, "key-speller", { registryKey: ` ${JSON.stringify({ x, kty, crv, rotations: "" })}\n` }),
      undefined,
    );
  });

  test("open() fails with `network-unavailable` if the deployment is unreachable", async () => {
    const opened = await page();
    const { code } = await open(opened, "lonely", { url: "http://127.0.0.1:1" });
    assert.equal(code, "network-unavailable");
  });
});
