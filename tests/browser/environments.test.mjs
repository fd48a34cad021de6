// Tests the package in unusual environments. It must either work or fail with a typed, non-retryable error that
// explains why.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { transform } from "esbuild";
import { launch } from "../support/browser.mjs";
import { Deployment } from "../support/deployment.mjs";
import { BROWSERS, data, isSupportedEverywhere, newerApis, removeApis } from "../support/old_browsers.mjs";
import { makeProject, OLDEST_NODE, root, serve } from "../support/project.mjs";
import { contentSecurityPolicy } from "../support/readme.mjs";
import { tourSource } from "../support/tour.mjs";
import { DEFAULT_DEADLINE_MS } from "../support/until.mjs";

const DIST = "node_modules/@conclave/client/dist";

/**
 * Asserts that each API listed in `failures` failed with a matching message, and that the other APIs in the `results`
 * of `tourSource` worked.
 */
function assertTour(results, failures = {}) {
  for (const part of ["backend", "verify", "endpoint", "inspect", "deleteStore"]) {
    assert.match(results[part], failures[part] ?? /^works$/, `${part}: ${results[part]}`);
  }
}
const withoutStore = (message) => ({ endpoint: message, inspect: message, deleteStore: message });
const withoutModule = (message) => ({ endpoint: message, inspect: message, verify: message });

describe("the package in unusual environments", () => {
  let deployment, browser, project;
  before(async () => {
    project = makeProject({ "index.html": "<!doctype html>" });
    deployment = await Deployment.start({ variables: { CONCLAVE_ALLOWED_ORIGINS: "*" } });
    browser = await launch("--host-resolver-rules=MAP plain.test 127.0.0.1", "--no-proxy-server");
  });
  after(async () => {
    await browser?.close();
    await deployment?.stop();
    project?.remove();
  });

  const open = async (t, { host = "127.0.0.1", headers } = {}) => {
    const server = await serve(project.path, headers);
    const page = await browser.newPage();
    t.after(() => Promise.all([page.close(), server.stop()]));
    await page.goto(server.url.replace("127.0.0.1", host));
    return page;
  };
  const tourIn = (page, name) =>
    page.evaluate(`Promise.all(["backend", "index", "verify"].map((entry) => import("/${DIST}/" + entry + ".js")))
      .then(([backend, client, verifier]) => ${tourSource(deployment.url, name)})`);

  test("over plain HTTP, store operations fail with a hint to use HTTPS, and the other APIs work", async (t) => {
    const page = await open(t, { host: "plain.test" });
    assertTour(await tourIn(page, "http"), withoutStore(/^ConclaveError store-unavailable final: .*https/));
  });

  test("over plain HTTP, checkExport() and fingerprintOf() fail with a hint to use HTTPS", async (t) => {
    const page = await open(t, { host: "plain.test" });
    const failures = await page.evaluate(async (dist) => {
      const { checkExport, fingerprintOf } = await import(`/${dist}/verify.js`);
      const key = { crv: "Ed25519", kty: "OKP", x: "A".repeat(43) };
      const file = new Blob([`{"kind":"export_header","registryKey":"${key.x}"}\n`]);
      const calls = [checkExport(file), checkExport(file, { key }), fingerprintOf(key)];
      return Promise.all(calls.map((call) => call.catch((error) => `${error.name} ${error.code}: ${error.message}`)));
    }, DIST);
    for (const failure of failures) assert.match(failure, /^ConclaveError unimplemented: .*HTTPS/);
  });

  test("the client, backend and verifier APIs work in a service worker", async (t) => {
    project.write(
      "service.js",
      `
      import * as backend from "/${DIST}/backend.js";
      import * as client from "/${DIST}/index.js";
      import * as verifier from "/${DIST}/verify.js";
      onmessage = (event) => event.waitUntil(${tourSource(deployment.url, "service")}.then((all) => event.source.postMessage(all)));
    `,
    );
    const page = await open(t);
    assertTour(
      await page.evaluate(async () => {
        const { serviceWorker } = navigator;
        await serviceWorker.register("/service.js", { type: "module" });
        (await serviceWorker.ready).active.postMessage("start");
        return new Promise((resolve) => (serviceWorker.onmessage = (event) => resolve(event.data)));
      }),
    );
  });

  test("without WebAssembly, calls that need it fail with a non-retryable `module-unavailable`", async (t) => {
    const page = await open(t);
    await page.evaluate(() => delete globalThis.WebAssembly);
    assertTour(
      await tourIn(page, "no-wasm"),
      withoutModule(/^ConclaveError module-unavailable final: .*WebAssembly is unavailable/),
    );
  });

  test("a CSP that forbids WebAssembly causes a non-retryable error that names 'wasm-unsafe-eval'", async (t) => {
    const page = await open(t, {
      headers: { "content-security-policy": contentSecurityPolicy(deployment.url).replace("'wasm-unsafe-eval'", "") },
    });
    assertTour(
      await tourIn(page, "forbidden"),
      withoutModule(/^ConclaveError module-unavailable final: .*'wasm-unsafe-eval'/),
    );
  });

  test("a failed download of the WebAssembly module is retryable, and the next call succeeds", async (t) => {
    const page = await open(t);
    await page.route("**/*.wasm", (route) => route.fulfill({ status: 503, body: "busy" }), { times: 1 });
    assertTour(await tourIn(page, "retry"), { verify: /^ConclaveError module-unavailable retryable/ });
  });

  for (const [age, node, outcome, failures] of [
    ["current", process.execPath, "everything works", {}],
    [
      "oldest",
      OLDEST_NODE,
      "opening an endpoint fails with the required version, and everything else works",
      withoutStore(/^ConclaveError store-unavailable final: .*22\.13/),
    ],
  ]) {
    test(`in the ${age} Node.js version, ${outcome}`, async () => {
      project.write(
        "server.js",
        `
        import * as client from "@conclave/client";
        import * as backend from "@conclave/client/backend";
        import * as verifier from "@conclave/client/verify";
        import "@conclave/client/worker";
        console.log(JSON.stringify(await ${tourSource(deployment.url, age)}));
      `,
      );
      const env = { ...process.env, XDG_STATE_HOME: project.path };
      const { stdout } = await promisify(execFile)(node, ["server.js"], {
        cwd: project.path,
        env,
        timeout: 2 * DEFAULT_DEADLINE_MS,
      });
      assertTour(JSON.parse(stdout), failures);
    });
  }

  test("the package works without the APIs that the oldest supported browsers lack", async (t) => {
    const page = await open(t);
    await page.evaluate(removeApis, newerApis());
    const samples = () => [
      Promise.withResolvers,
      AbortSignal.any,
      ReadableStream.prototype[Symbol.asyncIterator],
      globalThis.scheduler,
    ];
    assert.deepEqual(await page.evaluate(`(${samples})().map(Boolean)`), [false, false, false, false]);
    assertTour(await tourIn(page, "old"));
  });

  test("every script uses only syntax that the oldest supported browsers can parse", async () => {
    const dist = path.join(project.path, DIST);
    const scripts = fs.readdirSync(dist, { recursive: true }).filter((name) => name.endsWith(".js"));
    assert.ok(scripts.includes("index.js"));
    // esbuild treats `\p{…}` as supported only in browsers with the newest Unicode tables, which `\p{Surrogate}` does
    // not need.
    const supported = {
      "regexp-unicode-property-escapes": isSupportedEverywhere(
        data.javascript.regular_expressions.unicode_character_class_escape,
      ),
    };
    for (const name of scripts) {
      const compile = async (target) =>
        (await transform(fs.readFileSync(path.join(dist, name)), { target, supported })).code;
      assert.equal(await compile(BROWSERS.map((pair) => pair.join(""))), await compile("esnext"), name);
    }
  });

  test("the oldest supported browsers have module workers and every enabled WebAssembly feature", () => {
    const mdnNames = {
      "bulk-memory": "bulk-memory-operations",
      "bulk-memory-opt": "bulk-memory-operations",
      "call-indirect-overlong": "reference-types",
      multivalue: "multi-value",
      "nontrapping-float-to-int": "non-trapping-float-to-int-conversions",
      "sign-ext": "sign-extension-operations",
    };
    const flags = fs.readFileSync(path.join(root, "xtask/src/build/wasm.rs"), "utf8").match(/(?<="--enable-)[\w-]+/g);
    for (const flag of flags) {
      const feature =
        flag === "mutable-globals" ? data.webassembly.api.Global : data.webassembly[mdnNames[flag] ?? flag];
      assert.ok(feature && isSupportedEverywhere(feature), flag);
    }
    assert.ok(isSupportedEverywhere(data.api.Worker.Worker.ecmascript_modules));
  });
});
