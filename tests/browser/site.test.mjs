// Tests the landing page, the documentation and the API reference from a reader's point of view.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { assertAccessible } from "../support/accessibility.mjs";
import { collectErrors } from "../support/browser.mjs";
import { assertServesSite } from "../support/site.mjs";
import { inBrowser } from "../support/suite.mjs";

const PHONE = { width: 360, height: 740 };
const DESK = { width: 1400, height: 900 };

/** Returns the text of each code sample or table that overflows horizontally, and of the whole page if it does. */
const cutOff = (page) =>
  page
    .locator("html, .code:not(.drawing) pre, .table")
    .evaluateAll((all) => all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.textContent));

describe("the site", () => {
  const suite = inBrowser({ shards: 1 });

  async function visit(address, options = {}) {
    const page = await suite.browser.newPage({
      baseURL: suite.deployment.url,
      viewport: DESK,
      reducedMotion: "reduce",
      ...options,
    });
    await page.goto(address);
    return page;
  }

  test("the site serves correct content types, directory URLs and a 404 page", () =>
    assertServesSite(suite.deployment.url));

  for (const [colorScheme, viewport] of [
    ["light", PHONE],
    ["dark", DESK],
  ]) {
    test(`pages are accessible and load only same-origin files (${colorScheme}, ${viewport.width} pixels)`, async () => {
      const page = await visit("about:blank", { colorScheme, viewport });
      const faults = collectErrors(page, "site");
      page.on(
        "request",
        (request) => new URL(request.url()).origin === suite.deployment.url || faults.push(request.url()),
      );
      for (const address of ["/", "/docs/", "/docs/messages/", "/reference/"]) {
        await page.goto(address);
        await page.locator("h1").waitFor();
        // TypeDoc's menu nests links inside `summary` elements, and has no option to prevent it.
        await assertAccessible(page, { except: address === "/reference/" ? ["nested-interactive"] : [] });
      }
      assert.deepEqual(faults, []);
    });
  }

  test("the home page and quick start show unclipped samples and two equally sized, legible screenshots", async () => {
    const views = [
      ...[PHONE, { width: 900, height: 900 }, DESK].map((viewport) => ["/", viewport]),
      ...[PHONE, DESK].map((viewport) => ["/docs/quick-start/", viewport]),
    ];
    for (const [address, viewport] of views) {
      const page = await visit(address, { viewport });
      assert.deepEqual(await cutOff(page), []);
      const [first, second] = await Promise.all([0, 1].map((at) => page.locator("main img").nth(at).boundingBox()));
      assert.deepEqual([first.width, first.height].map(Math.round), [second.width, second.height].map(Math.round));
      assert.equal(...(viewport === PHONE ? [first.x, second.x] : [first.y, second.y]));
      // The screenshots were taken at a device pixel ratio of 2.
      const shown = await page
        .locator("main img")
        .first()
        .evaluate((image) => image.naturalWidth / 2);
      assert.ok(first.width >= 0.85 * shown, `${first.width} of ${shown} pixels`);
      await page.close();
    }
  });

  test("images on the home page and in the quick start follow the color scheme", async () => {
    for (const [colorScheme, end] of Object.entries({ light: ".webp", dark: "-dark.webp" })) {
      const page = await visit("about:blank", { colorScheme });
      for (const address of ["/", "/docs/quick-start/"]) {
        await page.goto(address);
        const shown = await page
          .locator('main img[src$=".webp"]')
          .evaluateAll((all) => all.map((image) => image.naturalWidth > 0 && image.currentSrc.split("/").at(-1)));
        assert.deepEqual(shown, [`room${end}`, `report${end}`], address);
      }
    }
  });

  test("code samples and tables in the guides do not scroll horizontally on a phone", async () => {
    const page = await visit("about:blank", { viewport: PHONE });
    for (const guide of ["messages", "evidence", "examples", "monitoring"]) {
      await page.goto(`/docs/${guide}/`);
      assert.deepEqual(await cutOff(page), []);
    }
  });

  test("the home page redirects a link with an `agent` parameter to the demo", async () => {
    const page = await visit("about:blank");
    await page.route("**/demo/main.js", (route) => route.abort());
    await page.goto("/?agent=alice#agent:bob", { waitUntil: "commit" });
    await page.waitForURL("/demo/?agent=alice#agent:bob");
  });

  test("the home page animation plays, can be paused, and shows its last step under reduced motion", async () => {
    const page = await visit("/", { reducedMotion: "no-preference" });
    const states = () => page.evaluate(() => [...new Set(document.getAnimations().map(({ playState }) => playState))]);
    assert.deepEqual(await states(), ["running"]);
    await page.getByRole("button", { name: "Pause" }).click();
    assert.deepEqual(await states(), ["paused"]);
    await page.emulateMedia({ reducedMotion: "reduce" });
    for (const address of ["/", "/source/docs/certified.svg"]) {
      await page.goto(address);
      assert.deepEqual(await states(), []);
      const opacities = await page
        .locator(".caption")
        .evaluateAll((all) => all.map((one) => getComputedStyle(one).opacity));
      assert.deepEqual(opacities, ["0", "0", "0", "1"]);
    }
  });

  test("search works by keyboard, and matches questions, error codes, settings and mistyped words", async () => {
    const page = await visit("/docs/");
    await page.keyboard.press("/");
    for (const [query, address] of [
      ["delivery-pending", "/docs/errors/#sending"],
      ["CONCLAVE_ALLOWED_ORIGINS", "/docs/configuration/#who-may-call"],
      ["getting started", "/docs/quick-start/"],
      ["OAuth", "/docs/login/#jwt-login-with-openid-connect"],
      ["pricing", "/docs/questions/#what-does-it-cost"],
      ["safty numb", "/docs/keys/#safety-numbers"],
      ["can the server read it?", "/docs/questions/#can-the-server-read-it"],
    ]) {
      await page.getByRole("combobox").fill(query);
      await page.locator(`[role=option]:nth-child(-n+3)[href="${address}"]`).waitFor();
    }
    await page.getByRole("combobox").fill("JWT");
    await page.locator('[role=option]:first-child[href^="/docs/login/"]').waitFor();
    await assertAccessible(page);
    const second = await page.getByRole("option").nth(1).getAttribute("href");
    for (const key of ["Escape", "Control+k", "ArrowDown", "ArrowDown", "ArrowUp", "Enter"])
      await page.keyboard.press(key);
    await page.waitForURL(second);
  });

  test("search shows an error if its index fails to load, and retries on the next query", async () => {
    const page = await visit("/no/such/page");
    await page.route("**/search.json", (route) => route.abort(), { times: 1 });
    await page.getByRole("button", { name: "Search" }).click();
    await page.getByText("could not be loaded").waitFor();
    await page.getByRole("combobox").fill("(qqqqzz");
    await page.getByText("Nothing found").waitFor();
  });

  test("the reference's search finds every export and class member, by its plain or qualified name", async () => {
    const page = await visit("/reference/");
    await page.getByRole("button", { name: "Search" }).click();
    await page.getByText("Preparing search index").waitFor({ state: "detached" });
    const { queries, misses } = await page.evaluate(async () => {
      const compressed = new Blob([Uint8Array.from(atob(searchData), (byte) => byte.charCodeAt(0))]);
      const { rows } = await new Response(compressed.stream().pipeThrough(new DecompressionStream("deflate"))).json();
      const entries = rows.flatMap(({ name, parent, url }) => {
        if (!url.includes("#")) return url.startsWith("modules/") ? [] : [{ query: name, url }];
        const isClassMember = url.startsWith("classes/") && parent.split(".").length === 2;
        // A symbol is listed as `[asyncDispose]`.
        const query = name.startsWith("[") ? name.slice(1, -1) : `${parent.split(".")[1]}.${name}`;
        return isClassMember ? [{ query, url }] : [];
      });
      // Skip the search field's debounce.
      window.setTimeout = (run) => run();
      const field = document.getElementById("tsd-search-input");
      const isFound = ({ query, url }) => {
        field.value = query;
        field.dispatchEvent(new Event("input"));
        return document.querySelector(`#tsd-search-results a[href$="${url}"]`) !== null;
      };
      return { queries: entries.map(({ query }) => query), misses: entries.filter((entry) => !isFound(entry)) };
    });
    assert.deepEqual(misses, []);
    for (const name of ["Endpoint.excerpt", "Endpoint.open", "AgentObject.onMessage", "routeConclave", "startApp"])
      assert.ok(queries.includes(name), name);
  });

  test("a code block is highlighted, and its Copy button copies the plain text", async () => {
    const page = await visit("/docs/messages/", { permissions: ["clipboard-read", "clipboard-write"] });
    const block = page.locator("#start-a-group + .code");
    assert.equal(await block.locator(".hljs-keyword").textContent(), "await");
    await block.getByRole("button", { name: "Copy" }).click();
    assert.equal(
      await page.evaluate(() => navigator.clipboard.readText()),
      'await endpoint.send("group:bob,carol,dave", "Welcome.");',
    );
  });

  test("on a phone, the menu navigates to a page and the table of contents to a section", async () => {
    const page = await visit("/docs/keys/", { viewport: PHONE });
    await page.getByRole("button", { name: "Menu" }).click();
    await page.locator("#docs-menu").getByText("Send and receive").click();
    await page.waitForURL("/docs/messages/");
    await page.getByRole("button", { name: "Contents" }).click();
    await page.locator("#docs-contents").getByText("Start a group").click();
    await page
      .locator('#docs-contents:not(:popover-open) [aria-current][href="#start-a-group"]')
      .waitFor({ state: "attached" });
  });
});
