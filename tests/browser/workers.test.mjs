// Tests endpoints in a dedicated worker, a shared worker and a cross-origin frame.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { launch, launchOrdinary } from "../support/browser.mjs";
import { programOpener } from "../support/programs.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";
import { until } from "../support/until.mjs";

const SILENT = "ConclaveError module-unavailable true: the worker's script did not respond within 30 s";

describe("workers and frames", () => {
  const suite = inBrowser();

  const { tab, open, tabs, send, history, beginSends, allCertified } = tabHelpers(suite);
  const program = programOpener(suite);

  for (const worker of ["dedicated", "shared"]) {
    test(`with a ${worker} worker, the page's main thread never loads the wasm module`, async () => {
      await program(`peer-of-${worker}`);
      const [first, second] = await tabs(2, `in-${worker}`, { worker });
      await send(first, `agent:peer-of-${worker}`, "through the worker");
      await send(second, `agent:peer-of-${worker}`, "and again");
      const both = ["through the worker", "and again"];
      assert.deepEqual(await history(second, `agent:peer-of-${worker}`), both);
      const modules = (page) =>
        page.evaluate(
          () => performance.getEntriesByType("resource").filter(({ name }) => name.endsWith(".wasm")).length,
        );
      assert.deepEqual([await modules(first), await modules(second)], [0, 0]);
      await first.close();
      await send(second, `agent:peer-of-${worker}`, "through the next one");
      await second.evaluate(() => window.endpoint.close());
      assert.equal(
        await second.evaluate(async () => (await navigator.locks.query()).held.length),
        0,
        "nothing is held any more",
      );
    });
  }

  test("by default the endpoint runs in a worker, opens with its pending posts and resumes offline", async () => {
    const absent = await program("absent");
    await absent.close();
    const [page] = await tabs(1, "by-default");
    await beginSends(page, "agent:absent", ["waits"]);
    await until("the post to be recorded", () => page.evaluate(() => window.endpoint.state.posts.length === 1));
    const { role, posts } = await page.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      await window.endpoint.close();
      window.endpoint = await Endpoint.open({
        url: "http://127.0.0.1:1",
        confirmAddress: true,
        name: "by-default",
        storageName: `conclave ${location.origin} by-default`,
      });
      return window.endpoint.state;
    });
    assert.deepEqual([role, posts.length], ["attached", 1]);
    await page.context().route("**", (route) => route.abort());
    const conversations = await page.evaluate(() => {
      for (const type of ["freeze", "resume"]) window.dispatchEvent(new Event(type));
      return window.endpoint.conversations();
    });
    assert.equal(conversations.length, 1);
  });

  test("the default worker starts while the wasm module is still loading", async () => {
    const [first] = await tabs(1, "earlier");
    const page = await tab(first.context());
    const hasStarted = page.waitForEvent("worker");
    await page.route("**/*.wasm", (route) =>
      hasStarted.then(
        () => route.continue(),
        () => route.abort(),
      ),
    );
    assert.equal(await open(page, "early-worker"), undefined);
    assert.equal(await page.evaluate(() => window.endpoint.state.role), "attached");
  });

  test("the default worker starts before the login check returns and stops if there is no user", async () => {
    const page = await tab(await suite.browser.newContext());
    const hasStarted = page.waitForEvent("worker");
    await page.route("**/GetCaller", (route) => hasStarted.then(() => route.continue()));
    assert.equal(await open(page, undefined), "ConclaveError no-user");
    await until("the worker to end", () => page.workers().length === 0);
  });

  test("the endpoint falls back to the main thread when the default worker cannot be used", async () => {
    const { url } = suite.deployment;
    const [first] = await tabs(1, "unshared", { share: false });
    assert.equal(await first.evaluate(() => window.endpoint.state.role), "owner");
    const context = first.context();
    const roleIn = (page, name, origin = url) =>
      page.evaluate(
        async ([agent, from]) => {
          const { Endpoint } = await import(`${from}/client/index.js`);
          return (await Endpoint.open({ url: location.origin, name: agent })).state.role;
        },
        [name, origin],
      );
    const addHeaders = (headers) => async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, headers: { ...response.headers(), ...headers } });
    };
    const cdn = url.replace("127.0.0.1", "localhost");
    await context.route(`${cdn}/client/**`, addHeaders({ "access-control-allow-origin": "*" }));
    assert.equal(await roleIn(first, "from-a-cdn", cdn), "owner");
    await context.route(
      "**/conclave_worker.js",
      (route) => route.fulfill({ contentType: "text/html", body: "<!doctype html>" }),
      { times: 1 },
    );
    assert.equal(await roleIn(first, "script-missing"), "owner");
    await context.route("**/favicon.svg", addHeaders({ "content-security-policy": "worker-src 'none'" }));
    assert.equal(await roleIn(await tab(context), "forbidden"), "owner");
  });

  test("a store failure in the default worker closes the endpoint without falling back to the page", async () => {
    const [page] = await tabs(1, "upgraded", { storageName: "upgraded" });
    await page.evaluate(() => void indexedDB.open("upgraded", 99));
    assert.equal(await page.evaluate(async () => (await window.endpoint.closed).code), "closed");
  });

  test("the page takes over from a terminated worker, and a worker's open errors reach the page", async () => {
    await program("peer-of-own");
    const context = await suite.browser.newContext();
    const page = await tab(context);
    await page.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      window.worker = new Worker("/client/worker.js", { type: "module" });
      window.asked = 0;
      const credential = () => `token ${(window.asked += 1)}`;
      window.endpoint = await Endpoint.open({
        url: location.origin,
        name: "in-own",
        worker: window.worker,
        credential,
      });
    });
    assert.equal(
      await page.evaluate(() => window.asked),
      1,
      "only for the worker: its registration has checked the deployment",
    );
    await beginSends(page, "agent:peer-of-own", ["one", "two", "three"]);
    await page.evaluate(() => window.worker.terminate());
    await allCertified(page, "agent:peer-of-own");
    assert.deepEqual(await history(page, "agent:peer-of-own"), ["one", "two", "three"]);
    const other = await tab(context);
    assert.equal(await open(other, "peer-of-own", { worker: "dedicated" }), "ConclaveError name-taken");
    assert.equal(await open(other, "unnamed", { worker: "dedicated", share: false }), "ConclaveError invalid-options");
  });

  /** Starts opening an endpoint in a worker, and stores a promise of the result in `window.outcome`. */
  const begin = (page, name, worker, signal) =>
    page.evaluate(
      async ([agent, source, isGivenUp]) => {
        const { Endpoint } = await import("/client/index.js");
        window.abort = new AbortController();
        const worker = source.endsWith(".js") ? new Worker(source, { type: "module" }) : source;
        const opening = Endpoint.open({
          url: location.origin,
          name: agent,
          worker,
          ...(isGivenUp ? { signal: window.abort.signal } : {}),
        });
        window.outcome = opening.then(
          () => "open",
          (error) => `${error.name} ${error.code ?? ""} ${error.retryable ?? ""}: ${error.message}`,
        );
        window.outcome.then((said) => (window.said = said));
      },
      [name, worker, signal === true],
    );
  const held = (page) => page.evaluate(async () => (await navigator.locks.query()).held.length);

  test("aborting open() on an unresponsive worker rejects with the reason and releases all locks", async () => {
    const page = await tab(await suite.browser.newContext());
    // This script does not implement the worker protocol.
    await begin(page, "unanswered", "/client/rules/errors.js", true);
    await until("the page to wait for its worker", async () => (await held(page)) > 0);
    await page.evaluate(() => window.abort.abort(new RangeError("enough")));
    assert.equal(await page.evaluate(() => window.outcome), "RangeError  : enough");
    assert.equal(await held(page), 0, "nothing is held any more");
    assert.equal(await open(page, "unanswered"), undefined, "the store is free");
  });

  test("open() times out with `module-unavailable` if the worker does not respond", async () => {
    const context = await suite.browser.newContext();
    await context.clock.install();
    const page = await tab(context);
    await begin(page, "silent", "/client/rules/errors.js");
    await until("the opening to end", async () => {
      await page.clock.fastForward(5_000);
      return page.evaluate(() => window.said);
    });
    assert.equal(await page.evaluate(() => window.said), SILENT);
    assert.equal(await held(page), 0, "nothing is held any more");
  });

  test("open() fails with `module-unavailable` and releases all locks if the worker dies", async () => {
    const page = await tab(await suite.browser.newContext());
    const said = await page.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      const worker = new Worker("/client/worker.js", { type: "module" });
      const onOpening = ({ phase }) => {
        if (phase === "registering") worker.terminate();
      };
      return Endpoint.open({ url: location.origin, name: "dying", worker, onOpening }).then(
        () => "opened",
        (error) => `${error.name} ${error.code} ${error.retryable}: ${error.message}`,
      );
    });
    assert.equal(said, "ConclaveError module-unavailable true: the worker's script has stopped");
    assert.equal(await held(page), 0, "nothing is held any more");
    assert.equal(await open(page, "dying"), undefined, "the store is free");
  });

  test("open() fails with `module-unavailable` if the worker cannot be loaded or started", async () => {
    const context = await suite.browser.newContext();
    await context.route("**/client/conclave_worker.js", (route) => route.abort());
    const page = await tab(context);
    const outcome = async (worker) => {
      await begin(page, "unloaded", worker);
      return page.evaluate(() => window.outcome);
    };
    const notLoaded = "ConclaveError module-unavailable true: the worker's script cannot be loaded";
    assert.equal(await outcome("/client/there-is-none.js"), notLoaded);
    assert.equal(await outcome("dedicated"), notLoaded);
    await page.evaluate(() => {
      const { SharedWorker } = window;
      window.SharedWorker = class extends SharedWorker {
        constructor() {
          super("/client/there-is-none.js", { type: "module" });
          this.addEventListener("error", () => (window.hasFiredError = true));
        }
      };
    });
    const ofShared = await outcome("shared");
    // Chromium drops the `error` event a few times in a thousand, even in an otherwise idle page. In that case `open`
    // times out instead.
    assert.equal(ofShared, (await page.evaluate(() => window.hasFiredError)) ? notLoaded : SILENT);
    await page.evaluate(() => {
      window.Worker = class {
        constructor() {
          throw new DOMException("not here", "SecurityError");
        }
      };
    });
    assert.equal(
      await outcome("dedicated"),
      "ConclaveError module-unavailable true: the worker's script cannot be started",
    );
    assert.equal(await held(page), 0, "nothing is held any more");
  });

  test("an uncaught error in a running worker does not stop the endpoint", async () => {
    await program("peer-of-faulty");
    const context = await suite.browser.newContext();
    const source = `import "/client/worker.js"; addEventListener("message", ({ data }) => { if (data === "fail") throw new Error("a fault"); });`;
    await context.route("**/own-worker.js", (route) => route.fulfill({ contentType: "text/javascript", body: source }));
    const page = await tab(context);
    await page.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      const worker = new Worker("/own-worker.js", { type: "module" });
      window.endpoint = await Endpoint.open({ url: location.origin, name: "in-faulty", worker });
      const failed = new Promise((resolve) => worker.addEventListener("error", resolve));
      worker.postMessage("fail");
      await failed;
    });
    await send(page, "agent:peer-of-faulty", "all the same");
    assert.deepEqual(await history(page, "agent:peer-of-faulty"), ["all the same"]);
    await page.evaluate(() => window.endpoint.close());
  });

  test("open() works in a cross-origin iframe with storage access, and fails cleanly without it", async (t) => {
    await program("host-of-frames");
    const elsewhere = suite.deployment.url.replace("127.0.0.1", "localhost");
    /** Opens a page that contains a cross-origin iframe, and returns the frame. */
    const framed = async (where, sandbox) => {
      const context = await where.newContext();
      // Use a blank page, because the demo's pages do not allow frames.
      await context.route("**/frame.html", (route) =>
        route.fulfill({ contentType: "text/html", body: "<!doctype html>" }),
      );
      // A page with an opaque origin needs CORS headers to load scripts.
      await context.route("**/client/**", async (route) => {
        const response = await route.fetch();
        await route.fulfill({ response, headers: { ...response.headers(), "access-control-allow-origin": "*" } });
      });
      const page = await context.newPage();
      await page.goto(`${suite.deployment.url}/frame.html`);
      await page.evaluate(
        ([src, rules]) => {
          const element = document.createElement("iframe");
          if (rules !== undefined) element.setAttribute("sandbox", rules);
          element.src = src;
          document.body.append(element);
          return new Promise((resolve) => element.addEventListener("load", resolve, { once: true }));
        },
        [`${elsewhere}/frame.html`, sandbox],
      );
      return page.frames().at(-1);
    };
    const leave = (frame) => frame.page().context().unrouteAll({ behavior: "ignoreErrors" });
    const strict = await launchOrdinary();
    t.after(() => strict.close());
    const denied = await framed(strict);
    await denied.evaluate(() => {
      const { open, databases } = IDBFactory.prototype;
      window.opened = [];
      IDBFactory.prototype.databases = () => window.opened.push("the list") && databases.call(indexedDB);
      IDBFactory.prototype.open = (name) => window.opened.push(name) && open.call(indexedDB, name);
    });
    assert.equal(await open(denied, "third-party"), "ConclaveError store-unavailable");
    const attempts = await denied.evaluate(() => window.opened);
    assert.ok(attempts.length > 0 && attempts.length < 6, `a denial is not retried: ${attempts}`);
    const lenient = await launch("--disable-features=TrackingProtection3pcd");
    try {
      const granted = await framed(lenient);
      assert.equal(await open(granted, "framed"), undefined);
      await send(granted, "agent:host-of-frames", "from a frame");
      const rejected = await framed(lenient, "allow-scripts");
      // A sandboxed iframe has neither IndexedDB nor Web Locks.
      assert.match(await open(rejected, "sandboxed", { url: elsewhere }), /^ConclaveError store-unavailable$/);
      await Promise.all([denied, granted, rejected].map(leave));
    } finally {
      await lenient.close();
    }
  });
});
