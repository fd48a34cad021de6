// Runs the sample code from the README, the guides and the starter app, including after a hot reload, in React's
// StrictMode and in a second tab.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { assertAccessible } from "../support/accessibility.mjs";
import { collectErrors } from "../support/browser.mjs";
import { sendWithEnter, waitForPaint } from "../support/chat_page.mjs";
import { holdCheck, releaseCheck } from "../support/hold_store_check.mjs";
import { makeProject, root } from "../support/project.mjs";
import { controlQuota } from "../support/quota.mjs";
import { read, readSamples, findSample } from "../support/samples.mjs";
import { inBrowser } from "../support/suite.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

/** Returns the first line of each `for await` loop over `messages()` in `file`, including loops in doc comments. */
const loopsIn = (file) => read(file).match(/^( \* )?for await .*\.messages\(.*\{$/gm) ?? [];

const html = (script) => `<!doctype html><div id="root"></div><script type="module" src="${script}"></script>`;

describe("sample code in the documentation", () => {
  const suite = inBrowser({ shards: 1, variables: { CONCLAVE_ALLOWED_ORIGINS: "*", CONCLAVE_FILES_ENABLED: "true" } });
  const project = makeProject({});
  let vite, Endpoint, bob;

  /**
   * Returns the README's example, modified to send no post of its own and to keep reading messages forever. It logs
   * `version` with each message.
   */
  const readmeApp = (version) =>
    findSample("README.md", "alice.export")
      .replace("http://127.0.0.1:8787", suite.deployment.url)
      .replace(/^.*alice\.(send|export|close).*$/gm, "")
      .replace("break;", "")
      .replace("console.log(", `console.log("${version}", `)
      .replace(/^for await [^]*/m, (loop) => `(async () => {${loop}})();\nwindow.version = "${version}";`)
      .concat("import.meta.hot.accept();");

  /**
   * Returns the React guide's app, modified to use a fixed name instead of a login and to put `version` in the page.
   */
  const component = (version) =>
    findSample("docs/react.md", "function App")
      .replace('url="/conclave"', `url="${suite.deployment.url}" name="reactor" onOpening={globalThis.onOpening}`)
      .replace("<main ", `<main data-version="${version}" `);

  before(async () => {
    for (const name of ["react", "react-dom"])
      fs.symlinkSync(path.join(root, "node_modules", name), path.join(project.path, "node_modules", name));
    project.write("readme.html", html("/readme.js"));
    project.write("readme.js", readmeApp("old"));
    project.write("react.html", html("/main.jsx"));
    project.write("App.jsx", component("old"));
    project.write(
      "main.jsx",
      `import { StrictMode } from "react";
      import { createRoot } from "react-dom/client";
      import { App } from "./App.jsx";
      window.openings = 0;
      window.onOpening = ({ phase }) => (window.openings += phase === "waiting-for-store");
      createRoot(document.getElementById("root")).render(<StrictMode><App /></StrictMode>);`,
    );
    project.write("failing.html", html("/failing.jsx"));
    project.write(
      "failing.jsx",
      `import * as client from "@conclave/client/react";
      import { createRoot } from "react-dom/client";
      const { useEndpoint, useLive, useSelectedConversation, ...entries } = client;
      const hooks = Object.entries(entries).filter(([name]) => name.startsWith("use"));
      const stateOf = ({ error, isLoading, isCatchingUp }) => (isLoading || isCatchingUp ? "waits" : error?.code);
      const Hooks = () =>
        hooks.map(([name, use]) => <p key={name}>{name} {stateOf(use(name === "useConversation" ? "agent:bob" : undefined))}</p>);
      const page = <client.ConclaveProvider url="${suite.deployment.url}" name="bob"><main><Hooks /></main></client.ConclaveProvider>;
      createRoot(document.getElementById("root")).render(page);`,
    );
    project.write("write_to.html", html("/write_to.jsx"));
    project.write("WriteTo.jsx", findSample("docs/react.md", "function WriteTo"));
    project.write(
      "write_to.jsx",
      `import { ConclaveProvider } from "@conclave/client/react";
      import { createRoot } from "react-dom/client";
      import { WriteTo } from "./WriteTo.jsx";
      const button = <WriteTo user="agent:bob" />;
      const page = <ConclaveProvider url="${suite.deployment.url}" name="writer">{button}</ConclaveProvider>;
      createRoot(document.getElementById("root")).render(page);`,
    );
    const [{ createServer }, { default: react }] = await Promise.all([import("vite"), import("@vitejs/plugin-react")]);
    vite = await createServer({
      root: project.path,
      logLevel: "warn",
      configFile: false,
      plugins: [react()],
      // Disable the file watcher, because it misses changes while it is starting. `edit` reports each change to Vite
      // instead.
      server: { port: 0, host: "127.0.0.1", watch: null },
    });
    await vite.listen();
    ({ Endpoint } = await import(path.join(project.path, "node_modules/@conclave/client/dist/node.js")));
    bob = await Endpoint.open({ url: suite.deployment.url, name: "bob", store: path.join(project.path, "bob.db") });
  });
  after(async () => {
    await Promise.all([vite?.close(), bob?.close()]);
    project.remove();
  });

  const edit = (file, content) => {
    project.write(file, content);
    vite.watcher.emit("change", path.join(vite.config.root, file));
  };

  const send = (name, text) => bob.send(`agent:${name}`, text);

  /** Opens a page of the project. The page records each message that it logs in `window.handled`, as `version text`. */
  async function visit(context, file) {
    const page = await context.newPage();
    page.setDefaultTimeout(2 * DEFAULT_DEADLINE_MS);
    await page.addInitScript(() => {
      window.handled = [];
      console.log = (version, author, text) => author === "agent:bob" && window.handled.push(`${version} ${text}`);
    });
    const said = collectErrors(page, file);
    const hot = page.waitForEvent("console", (line) => line.text().includes("[vite] connected"));
    await page.goto(vite.resolvedUrls.local[0] + file);
    await hot;
    return Object.assign(page, { said });
  }

  const handled = (page) => page.evaluate(() => window.handled);

  /**
   * Sends unique messages until `page` handles one using the code of `version`. An earlier loop may legitimately
   * receive messages that arrive before the new loop has reached the owning tab.
   */
  async function takesOver(name, page, version, pages) {
    const all = async () => (await Promise.all(pages.map(handled))).flat();
    for (let attempt = 0; attempt < 20; attempt += 1) {
      const text = crypto.randomUUID();
      await send(name, text);
      await until(`the message to be handled`, async () => (await all()).some((line) => line.endsWith(text)));
      assert.deepEqual(page.said, []);
      if ((await handled(page)).includes(`${version} ${text}`)) return;
    }
    assert.fail(`the ${version} code got no message: ${await all()}`);
  }

  /** Waits until `page` takes over with the code of `version`, then asserts that it alone receives the next message. */
  async function readsAlone(name, page, version, pages) {
    await takesOver(name, page, version, pages);
    const text = crypto.randomUUID();
    await send(name, text);
    await until("the message to be handled", async () => (await handled(page)).includes(`${version} ${text}`));
    const lines = (await Promise.all(pages.map(handled))).flat();
    assert.equal(lines.filter((line) => line.endsWith(text)).length, 1);
  }

  const runs = (page, version) => page.waitForFunction((wanted) => window.version === wanted, version);

  test("the README's message loop survives a hot reload, moves to a new tab, and returns when it closes", async () => {
    const context = await suite.browser.newContext();
    const first = await visit(context, "readme.html");
    await runs(first, "old");
    await readsAlone("alice", first, "old", [first]);
    edit("readme.js", readmeApp("new"));
    await runs(first, "new");
    await readsAlone("alice", first, "new", [first]);
    assert.match((await handled(first))[0], /^old /, "the page was not loaded again");

    const second = await visit(context, "readme.html");
    await runs(second, "new");
    await readsAlone("alice", second, "new", [first, second]);
    await second.close();
    await readsAlone("alice", first, "new", [first]);
  });

  const field = (page) => page.getByRole("textbox", { name: "Message" });
  const choose = (page) => page.locator(".conclave-summary", { hasText: "bob" }).click();
  const write = (page, text) =>
    field(page)
      .fill(text)
      .then(() => sendWithEnter(page));
  const shows = (page, ...texts) => {
    const certified = page.locator('[data-status="certified"] .conclave-post-text');
    return until(texts.join(), async () => String(await certified.allTextContents()) === String(texts));
  };
  const isRegistered = (name) => until(`${name} to register`, () => bob.isRegistered(`agent:${name}`));

  /** Opens a page whose script contains `imports` and renders the React `element`. */
  function visitApp(context, name, imports, element) {
    project.write(`${name}.html`, html(`/${name}.jsx`));
    project.write(
      `${name}.jsx`,
      `import { createRoot } from "react-dom/client";
      ${imports}
      createRoot(document.getElementById("root")).render(${element});`,
    );
    return visit(context, `${name}.html`);
  }

  test("the guide's app works in StrictMode, in two tabs, after a fast refresh and after the first tab closes", async () => {
    const context = await suite.browser.newContext();
    const first = await visit(context, "react.html");
    await first.getByText("No conversations on this device").waitFor();
    const second = await visit(context, "react.html");
    await isRegistered("reactor");

    await send("reactor", "hello");
    await first.getByText("1 unread").waitFor();
    await choose(second);
    await first.getByText("1 unread").waitFor({ state: "hidden" });
    await choose(first);
    await write(second, "hi");
    await field(second).fill("a draft");
    for (const page of [first, second]) await shows(page, "hello", "hi");

    edit("App.jsx", component("new"));
    await first.locator('[data-version="new"]').waitFor();
    await second.locator('[data-version="new"]').waitFor();
    await shows(first, "hello", "hi");
    assert.equal(await first.evaluate(() => window.openings), 1);
    await first.close();
    await sendWithEnter(second);
    await shows(second, "hello", "hi", "a draft");
    assert.deepEqual([...first.said, ...second.said], []);
  });

  test("the guide's app shows posts during store verification, and keeps a draft until it can be sent", async () => {
    project.write("Early.jsx", component("early").replace('name="reactor"', 'name="early-bird" worker={false}'));
    const page = await visitApp(
      await suite.browser.newContext(),
      "early",
      'import { App } from "./Early.jsx";',
      "<App />",
    );
    await isRegistered("early-bird");
    await send("early-bird", "hello");
    await choose(page);
    await write(page, "hi");
    await shows(page, "hello", "hi");

    await page.addInitScript(holdCheck);
    await page.reload();
    await choose(page);
    await shows(page, "hello", "hi");
    await field(page).fill("too early");
    await field(page).press("Enter");
    assert.equal(await field(page).inputValue(), "too early");
    assert.match(await page.locator(".conclave-notice").textContent(), /^Checking your stored posts/);
    await page.evaluate(releaseCheck);
    await page.getByRole("button", { name: "Send" }).click();
    await shows(page, "hello", "hi", "too early");
    assert.deepEqual(page.said, []);
  });

  test("the README's inbox shows posts as unread until the guide's transcript marks them as read", async () => {
    await using context = await suite.browser.newContext();
    const props = `url="${suite.deployment.url}" name="reader"`;
    project.write("Inbox.jsx", findSample("README.md", "function Inbox").replace('url="/conclave"', props));
    project.write("Transcript.jsx", findSample("docs/react.md", "function Transcript"));
    const inbox = await visitApp(context, "inbox", 'import { Inbox } from "./Inbox.jsx";', "<Inbox />");
    await isRegistered("reader");
    await send("reader", "hello");
    // These posts push the first one out of the newest page of history, so the hook must load it before marking it as
    // read.
    await Promise.all(Array.from({ length: 50 }, () => send("reader", "more")));
    await inbox.getByText("51 unread").waitFor();

    const imports = `import { ConclaveProvider } from "@conclave/client/react"; import { Transcript } from "./Transcript.jsx";`;
    const transcript = `<ConclaveProvider ${props}><Transcript address="agent:bob" /></ConclaveProvider>`;
    await (await visitApp(context, "transcript", imports, transcript))
      .getByText("agent:bob (certified) #1hello")
      .waitFor();
    await inbox.getByText("unread").waitFor({ state: "hidden" });
    await choose(inbox);
    await shows(inbox, ...Array(50).fill("more"));
    await assertAccessible(inbox, { except: ["document-title", "html-has-lang"] });
  });

  test("the guide's chat can be translated and restyled, and shows an error for an invalid address", async () => {
    await using context = await suite.browser.newContext();
    project.write("German.jsx", findSample("docs/react.md", "function GermanChat"));
    project.write("german.css", readSamples("docs/react.md", "css")[0].code);
    const imports = `import { Chat, ConclaveProvider } from "@conclave/client/react";
      import { GermanChat } from "./German.jsx";
      import "./german.css";`;
    const chats = `<GermanChat address="agent:bob" /><Chat address="user:bob" /><Chat address={null} />`;
    const element = `<ConclaveProvider url="${suite.deployment.url}" name="kundin">${chats}</ConclaveProvider>`;
    const page = await visitApp(context, "german", imports, element);
    await page.getByRole("heading", { name: "Bobs Laden" }).waitFor();
    await page.getByRole("textbox", { name: "Nachricht" }).fill("Guten Tag");
    await sendWithEnter(page);
    await page.getByText(/^\d?\d:\d\d Beglaubigt$/).waitFor();
    const styles = await page.locator(".conclave-bubble").evaluate((bubble) => {
      const { backgroundColor, borderRadius, fontSize } = getComputedStyle(bubble);
      return [backgroundColor, borderRadius, fontSize, bubble.closest(".shop-chat").offsetHeight];
    });
    assert.deepEqual(styles, ["rgb(102, 51, 153)", "0px", "20px", 384]);
    await page.getByText("There is no such conversation").waitFor();
    await page.getByText("Choose a conversation").waitFor();
    assert.deepEqual(page.said, []);
  });

  test("a new post re-renders no old post or other conversation, and creates no formatter or observer", async () => {
    await using context = await suite.browser.newContext();
    await context.addInitScript(() => {
      window.counts = {};
      window.count = (name) => void (window.counts[name] = (window.counts[name] ?? 0) + 1);
      const spy = (owner, name) => {
        const counting =
          (call) =>
          (...args) => (window.count(`${name}()`), call(...args));
        owner[name] = new Proxy(owner[name], {
          apply: counting(Reflect.apply),
          construct: counting(Reflect.construct),
        });
      };
      spy(Date.prototype, "toLocaleString");
      spy(Intl, "DateTimeFormat");
      spy(window, "ResizeObserver");
    });
    // Count renders through the label callbacks, which a component calls each time it renders.
    const imports = `import { Chat, ConclaveProvider, ConversationList, useConversations } from "@conclave/client/react";
      const labels = {
        displayName: (party) => (party === "agent:idle" && count("other line"), party),
        claimedTime: () => (count("old post"), "long ago"),
      };
      function Page() {
        useConversations();
        return <><ConversationList labels={labels} onSelect={() => {}} /><Chat labels={labels} address="agent:bob" /></>;
      }`;
    const element = `<ConclaveProvider url="${suite.deployment.url}" name="counter"><Page /></ConclaveProvider>`;
    const page = await visitApp(context, "counter", imports, element);
    const hasRead = async (...texts) => {
      await shows(page, ...texts);
      const line = page.locator(".conclave-summary", { hasText: texts.at(-1), hasNotText: "unread" });
      await line.waitFor();
    };
    await isRegistered("counter");
    await using idle = await Endpoint.open({ url: suite.deployment.url, name: "idle", store: ":memory:" });
    await idle.send("agent:counter", "hello");
    await send("counter", [
      { type: "text", text: "first" },
      { type: "data", value: { conclave: "context", at: 1, after: null } },
    ]);
    await hasRead("first");
    await send("counter", "second");
    await hasRead("first", "second");
    const counts = await page.evaluate(() => window.counts);
    assert.ok(counts["old post"] > 0 && counts["other line"] > 0);

    await send("counter", "third");
    await hasRead("first", "second", "third");
    assert.deepEqual(await page.evaluate(() => window.counts), counts);
    assert.deepEqual(page.said, []);
  });

  test("the guide's WriteTo button selects the conversation with a user", async () => {
    await using context = await suite.browser.newContext();
    const page = await visit(context, "write_to.html");
    await page.getByRole("button", { name: "Write to" }).click();
    await page.waitForURL(`**/*#conversation=${encodeURIComponent("group:bob,writer")}`);
  });

  test("every React hook reports the error and stops loading when the endpoint fails to open", async () => {
    await using context = await suite.browser.newContext();
    const page = await visit(context, "failing.html");
    await page.getByText("useConnection name-taken").waitFor();
    const states = await page.locator("main p").allTextContents();
    assert.ok(states.length >= 5, String(states));
    assert.deepEqual(
      states.filter((state) => !state.endsWith(" name-taken")),
      [],
    );
  });

  test("the provider, hooks and chat render on the server without opening an endpoint", async () => {
    const entry = path.join(project.path, "node_modules/@conclave/client/dist/react.js");
    const { ConclaveProvider, useConnection, useConversation, useConversations, useDevices } = await import(entry);
    const [{ createElement }, { renderToString }] = await Promise.all([import("react"), import("react-dom/server")]);
    const Page = () =>
      [
        useConnection().status,
        useConversations().isLoading,
        useConversation("agent:bob").isLoading,
        useDevices().devices,
      ].join();
    const props = { url: "/conclave", onOpening: assert.fail };
    assert.equal(renderToString(createElement(ConclaveProvider, props, createElement(Page))), "opening,true,true,");
    const { Chat, ConversationList } = await import(entry);
    const chat = [
      createElement(ConversationList, { onSelect: assert.fail }),
      createElement(Chat, { address: "agent:bob" }),
    ];
    assert.match(renderToString(createElement(ConclaveProvider, props, ...chat)), /Loading….*Loading…/);
    assert.throws(() => renderToString(createElement(Page)), /must be used inside a <ConclaveProvider>/);
  });

  test("the documented messages() loops all pass `takeOver: true`", () => {
    for (const file of [
      "README.md",
      "web-client/README.md",
      "web-client/ts/endpoint/endpoint.ts",
      "docs/messages.md",
    ]) {
      assert.notDeepEqual(loopsIn(file), [], file);
      for (const loop of loopsIn(file)) assert.match(loop, /takeOver: true/, file);
    }
  });

  test("the starter app shows posts in both tabs, and recovers from a closed tab and full storage", async (t) => {
    const context = await suite.browser.newContext();
    context.setDefaultTimeout(2 * DEFAULT_DEADLINE_MS);
    // This deployment serves the backend at `/` and the client at `/client/`.
    await context.route(/\/(app\/|src\/)/, (route) => {
      const file = new URL(route.request().url()).pathname.replace("/app/", "/index.html");
      const body = read(`apps/cli/init/templates/plain${file}`)
        .replace('url: "/conclave"', 'url: location.origin, accept: "none"')
        .replace('"@conclave/client"', '"/client/index.js"')
        .replace('"@conclave/client/app"', '"/client/app.js"');
      const contentType = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css" }[path.extname(file)];
      return route.fulfill({ body, contentType });
    });
    const first = await context.newPage();
    const second = await context.newPage();
    await second.goto(`${suite.deployment.url}/app/`);
    const quota = await controlQuota(second);
    await first.goto(`${suite.deployment.url}/app/`);
    await first.getByLabel("Your name").fill("starter");
    await first.getByText("Start", { exact: true }).click();
    await first.getByLabel("Message").waitFor();
    await second.goto(first.url());
    await second.getByLabel("Message").waitFor();
    const shows = async (page, text) => {
      const post = page.getByRole("listitem").filter({ hasText: text }).filter({ hasText: "certified" });
      await post
        .or(page.getByRole("alert").filter({ hasText: /./ }))
        .first()
        .waitFor();
      assert.equal(await page.getByRole("alert").textContent(), "");
    };
    await bob.send("agent:starter", "to both", { until: "stored" });
    await second.getByText("Accept the invitation to reply.").waitFor();
    assert.equal(await second.getByLabel("Message").isVisible(), false);
    await second.getByRole("button", { name: "Accept" }).click();
    await second.getByLabel("Message").fill("from the second");
    await second.getByText("Send", { exact: true }).click();
    for (const page of [first, second]) for (const text of ["to both", "from the second"]) await shows(page, text);
    await first.getByLabel("Message").pressSequentially("by Enter\n");
    await shows(first, "by Enter");
    await (await context.newCDPSession(first)).send("Emulation.setTouchEmulationEnabled", { enabled: true });
    await first.keyboard.type("on a\nphone");
    assert.equal(await first.getByLabel("Message").inputValue(), "on a\nphone");
    await first.close();
    await send("starter", "to the last");
    await shows(second, "to the last");

    await send("starter", [{ type: "data", value: { pay: "\u202e001" } }]);
    await shows(second, '{"pay":"⟨U+202E⟩001"}');

    await quota.fill();
    await bob.send("agent:starter", "no room", { until: "stored" });
    await second.getByRole("alert").getByText("storage for this site is full").waitFor();
    await quota.free();
    await second.getByRole("listitem").filter({ hasText: "no room" }).filter({ hasText: "certified" }).waitFor();
    await shows(second, "no room");

    await t.test("the starter app marks a reply as crossed if earlier posts were never visible on screen", async () => {
      await second.evaluate(() => (document.body.hidden = true));
      for (const text of ["a correction", "a filler"]) await send("starter", text + "\nand a line".repeat(60));
      await second.locator("li.certified", { hasText: "a filler" }).waitFor({ state: "attached" });
      await second.evaluate(() => ((document.body.hidden = false), scrollTo(0, document.body.scrollHeight)));
      const crossingsOf = async (text) => {
        await waitForPaint(second);
        await second.getByLabel("Message").fill(text);
        await second.getByText("Send", { exact: true }).click();
        await shows(second, text);
        return second.locator("li", { hasText: text }).locator(".crossed").count();
      };
      assert.equal(await crossingsOf("too early"), 1);
      await second.getByText("Scroll through the new posts").waitFor();
      await second.setViewportSize({ width: 600, height: 6_000 });
      await second.getByText("Scroll through the new posts").waitFor({ state: "hidden" });
      assert.equal(await crossingsOf("well informed"), 0);
    });
  });
});
