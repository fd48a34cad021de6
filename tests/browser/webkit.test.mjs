// Tests the package and the demo in WebKit, the engine of Safari.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { eventually, followLink, goBack, setUpEngineSuite } from "../support/engines/suite.mjs";
import { startWebKit } from "../support/engines/webkit.mjs";
import { scaled } from "../support/scale.mjs";

describe("in WebKit", () => {
  const { testMainPaths, testLinks, testLongChat, newTab, open, deployment } = setUpEngineSuite(startWebKit);
  testMainPaths();
  testLinks();
  testLongChat();

  test("opening in an app's shared worker fails with `store-unavailable` and leaves the agent usable", async () => {
    const tab = await newTab();
    await open(tab, "old-hand");
    const failures = await tab.evaluate(async (url) => {
      const { Endpoint } = await import("/client/index.js");
      await window.endpoint.close();
      const worker = new SharedWorker("/node_modules/@conclave/client/dist/worker.js", { type: "module" });
      const attempt = (name) =>
        Endpoint.open({ url, name, worker }).catch((error) => `${error.code}: ${error.message}`);
      return [await attempt("old-hand"), await attempt("newcomer")];
    }, deployment().url);
    for (const failure of failures) assert.match(failure, /^store-unavailable: .*shared worker/);
    for (const name of ["old-hand", "newcomer"]) await open(tab, name);
  });

  // If transactions overlap, about one in eight worker terminations leaves the database blocked (WebKit bug 324094).
  test("IndexedDB still responds after a worker is terminated during two concurrent writes", async () => {
    const tab = await newTab();
    await tab.evaluate(async (rounds) => {
      const host = `${location.origin}/node_modules/@conclave/client/dist/hosts/browser/indexed_db.js`;
      const work = async ({ open }, name) => {
        const database = await open(name, 1, ["rows"], () => []);
        const repeat = async () => {
          for (;;) await database.transact(true, ["rows"], [["rows", "at", [0], 1]], () => [["rows", [0], 0]]);
        };
        void Promise.all([repeat(), repeat()]);
        postMessage("working");
      };
      const source = `import * as host from "${host}"; (${work})(host, name);`;
      const script = URL.createObjectURL(new Blob([source], { type: "text/javascript" }));
      const { open } = await import(host);
      const { nextTask } = await import("/client/time/yield.js");
      window.unanswered = rounds;
      for (let round = 0; round < rounds; round++) {
        const worker = new Worker(script, { type: "module", name: `rows ${round}` });
        await new Promise((onmessage, onerror) => Object.assign(worker, { onmessage, onerror }));
        // Terminate the worker at a different point in the writes in each round.
        for (let task = 0; task < (200 * round) / rounds; task++) await nextTask();
        worker.terminate();
        const database = await open(`rows ${round}`);
        void database.transact(true, ["rows"], [], () => [["rows", [0], 1]]).then(() => window.unanswered--);
      }
    }, scaled(40));
    await eventually("every database to answer", async () => {
      assert.equal(await tab.evaluate(() => window.unanswered), 0);
      return true;
    });
  });

  test("the demo playground reopens after navigating away and returning by link or Back button", async () => {
    const tab = await newTab(`${deployment().url}/demo/`);
    const enter = async () => {
      const outcome = await eventually("the room or an alert", () =>
        tab.evaluate(() => {
          if (!window.hasEntered) {
            document.querySelector("[data-testid=enter]")?.click();
            window.hasEntered = document.querySelector("[data-testid=enter]") !== null;
          }
          if (document.querySelector('[data-testid=connection][data-state="online"]')) return "room";
          return document.querySelector("[role=alert]")?.textContent || false;
        }),
      );
      assert.equal(outcome, "room");
    };
    await enter();
    await followLink(tab, "/docs/");
    await followLink(tab, "/demo/");
    await enter();
    await followLink(tab, "/docs/");
    await goBack(tab, "/demo/");
    await eventually("the playground to hold its lock again", () =>
      tab.evaluate(async () => (await navigator.locks.query()).held.some(({ name }) => name === "conclave-playground")),
    );
    await enter();
  });
});
