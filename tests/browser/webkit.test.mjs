// Tests the package and the demo in WebKit, the engine of Safari.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { eventually, follow, goBack, inEngine } from "../support/engines/suite.mjs";
import { startWebKit } from "../support/engines/webkit.mjs";

describe("in WebKit", () => {
  const { testMainPaths, testLinks, newTab, open, deployment } = inEngine(startWebKit);
  testMainPaths();
  testLinks();

  test("an app's own shared worker, which cannot keep a key, is refused with the reason and damages no agent", async () => {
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

  test("the demo's playground opens again behind a link, and after going back", async () => {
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
    await follow(tab, "/docs/");
    await follow(tab, "/demo/");
    await enter();
    await follow(tab, "/docs/");
    await goBack(tab, "/demo/");
    await eventually("the playground to hold its lock again", () =>
      tab.evaluate(async () => (await navigator.locks.query()).held.some(({ name }) => name === "conclave-playground")),
    );
    await enter();
  });
});
