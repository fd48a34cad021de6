// Runs the code that the README, the guides and the starter show: after a hot reload, in React's StrictMode and in a second tab.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { watch } from "../support/browser.mjs";
import { holdCheck, releaseCheck } from "../support/held_check.mjs";
import { makeProject, root } from "../support/project.mjs";
import { controlQuota } from "../support/quota.mjs";
import { read, sampleWith } from "../support/samples.mjs";
import { inBrowser } from "../support/suite.mjs";
import { SOON_MS, until } from "../support/until.mjs";

/** The loops over `messages()` that a file shows, also in a doc comment. */
const loopsIn = (file) => read(file).match(/^( \* )?for await .*\.messages\(.*\{$/gm) ?? [];

const APPROVALS = "node_modules/@conclave/approvals/dist/index.js";

const html = (script) => `<!doctype html><div id="root"></div><script type="module" src="${script}"></script>`;

describe("the code that we show", () => {
  const suite = inBrowser({ shards: 1, variables: { CONCLAVE_ALLOWED_ORIGINS: "*", CONCLAVE_FILES_ENABLED: "true" } });
  const project = makeProject({}, { withApprovals: true });
  let vite, bob;

  /** The README's example without its own post. It logs `version` with each message. */
  const readmeApp = (version) =>
    sampleWith("README.md", "alice.export")
      .replace("http://127.0.0.1:8787", suite.deployment.url)
      .replace(/^.*alice\.(send|export).*$/gm, "")
      .replace("console.log(", `console.log("${version}", `)
      .replace(/^for await [^]*/m, (loop) => `(async () => {${loop}})();\nwindow.version = "${version}";`)
      .concat("import.meta.hot.accept();");

  /** The guide's app, with a name in place of a login, and with `version` on its list. */
  const component = (version) =>
    sampleWith("docs/react.md", "function Inbox")
      .replace('url="/conclave"', `url="${suite.deployment.url}" name="reactor" onOpening={globalThis.onOpening}`)
      .replace("<ul>", `<ul data-version="${version}">`);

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
    project.write("lists.html", html("/lists.jsx"));
    project.write("Requests.jsx", `${sampleWith("README.md", "function Requests")}export { Requests };`);
    project.write("Approvals.jsx", sampleWith("apps/approvals/docs/approvals.md", "function Approvals"));
    project.write(
      "lists.jsx",
      `import { ConclaveProvider, useConnection } from "@conclave/client/react";
      import { createRoot } from "react-dom/client";
      import { Approvals } from "./Approvals.jsx";
      import { Requests } from "./Requests.jsx";
      const Lists = () => <><h1>{useConnection().status}</h1><main><Requests /></main><aside><Approvals /></aside></>;
      const page = <ConclaveProvider url="${suite.deployment.url}" name="approver"><Lists /></ConclaveProvider>;
      createRoot(document.getElementById("root")).render(page);`,
    );
    project.write("failing.html", html("/failing.jsx"));
    project.write(
      "failing.jsx",
      `import * as approvals from "@conclave/approvals/react";
      import * as client from "@conclave/client/react";
      import { createRoot } from "react-dom/client";
      import { Approvals } from "./Approvals.jsx";
      const { useEndpoint, useLive, ...entries } = { ...client, ...approvals };
      const hooks = Object.entries(entries).filter(([name]) => name.startsWith("use"));
      const stateOf = ({ error, isLoading, isCatchingUp }) => (isLoading || isCatchingUp ? "waits" : error?.code);
      const Hooks = () =>
        hooks.map(([name, use]) => <p key={name}>{name} {stateOf(use(name === "useConversation" ? "agent:bob" : undefined))}</p>);
      const page = <client.ConclaveProvider url="${suite.deployment.url}" name="bob"><main><Hooks /></main><aside><Approvals /></aside></client.ConclaveProvider>;
      createRoot(document.getElementById("root")).render(page);`,
    );
    project.write("write_to.html", html("/write_to.jsx"));
    project.write("WriteTo.jsx", sampleWith("docs/react.md", "function WriteTo"));
    project.write(
      "write_to.jsx",
      `import { ConclaveProvider } from "@conclave/client/react";
      import { createRoot } from "react-dom/client";
      import { WriteTo } from "./WriteTo.jsx";
      const button = <WriteTo user="agent:bob" onOpen={(address) => (window.address = address)} />;
      const page = <ConclaveProvider url="${suite.deployment.url}" name="writer">{button}</ConclaveProvider>;
      createRoot(document.getElementById("root")).render(page);`,
    );
    const [{ createServer }, { default: react }] = await Promise.all([import("vite"), import("@vitejs/plugin-react")]);
    vite = await createServer({
      root: project.path,
      logLevel: "warn",
      configFile: false,
      plugins: [react()],
      // `edit` reports each change, because a watcher that is still starting misses some.
      server: { port: 0, host: "127.0.0.1", watch: null },
    });
    await vite.listen();
    const { Endpoint } = await import(path.join(project.path, "node_modules/@conclave/client/dist/node.js"));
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

  /** Opens a page of the project. `handled` lists each message that it logs as `version text`. */
  async function visit(context, file) {
    const page = await context.newPage();
    page.setDefaultTimeout(2 * SOON_MS);
    await page.addInitScript(() => {
      window.handled = [];
      console.log = (version, ...rest) =>
        rest.at(-1)?.[0]?.text && window.handled.push(`${version} ${rest.at(-1)[0].text}`);
    });
    const said = watch(page, file);
    const hot = page.waitForEvent("console", (line) => line.text().includes("[vite] connected"));
    await page.goto(vite.resolvedUrls.local[0] + file);
    await hot;
    return Object.assign(page, { said });
  }

  const handled = (page) => page.evaluate(() => window.handled);

  /**
   * Sends numbered messages until `page` handles one with the code of `version`. An earlier loop may rightly get those that
   * arrive before the new loop has reached the store's owner.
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

  /** Checks that from now on only `page` gets messages, with the code of `version`. */
  async function readsAlone(name, page, version, pages) {
    await takesOver(name, page, version, pages);
    const text = crypto.randomUUID();
    await send(name, text);
    await until("the message to be handled", async () => (await handled(page)).includes(`${version} ${text}`));
    const lines = (await Promise.all(pages.map(handled))).flat();
    assert.equal(lines.filter((line) => line.endsWith(text)).length, 1);
  }

  const runs = (page, version) => page.waitForFunction((wanted) => window.version === wanted, version);

  test("the README's loop moves to the new code after a hot reload, to a second tab, and back when that closes", async () => {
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

  test("the guide's app works in StrictMode, in two tabs, after a fast refresh and after the first tab closes", async () => {
    const context = await suite.browser.newContext();
    const online = (page) => page.getByRole("status").getByText("online").waitFor();
    const button = (page, unread) => page.getByRole("button", { name: `agent:bob (${unread})` });
    const shows = (page, ...texts) =>
      until(texts.join(), async () => String(await page.getByRole("listitem").allTextContents()) === String(texts));
    const write = async (page, text) => {
      await page.getByLabel("Message").fill(text);
      await page.getByLabel("Message").press("Enter");
    };
    const first = await visit(context, "react.html");
    await online(first);
    const second = await visit(context, "react.html");
    await online(second);

    await send("reactor", "hello");
    await button(first, 1).waitFor();
    await button(second, 1).click();
    await button(first, 0).click();
    // The user types again before the message is stored.
    await second.getByLabel("Message").fill("hi");
    await second.getByLabel("Message").evaluate((input) => {
      input.form.requestSubmit();
      input.select();
      document.execCommand("insertText", false, "a draft");
    });
    const posts = ["agent:bob: hello (certified)", "You: hi (certified)"];
    for (const page of [first, second]) await shows(page, ...posts);
    assert.equal(await second.getByLabel("Message").inputValue(), "a draft");

    edit("App.jsx", component("new"));
    await first.locator('[data-version="new"]').waitFor();
    await second.locator('[data-version="new"]').waitFor();
    await shows(first, ...posts);
    assert.equal(await first.evaluate(() => window.openings), 1);
    await first.close();
    await write(second, "still here");
    await shows(second, ...posts, "You: still here (certified)");
    assert.deepEqual([...first.said, ...second.said], []);
  });

  test("after a reload, the guide's app shows a conversation while its status is still `opening`", async () => {
    project.write("early.html", html("/early.jsx"));
    project.write("Early.jsx", component("early").replace('name="reactor"', 'name="early-bird" worker={false}'));
    project.write(
      "early.jsx",
      `import { createRoot } from "react-dom/client";
      import { App } from "./Early.jsx";
      createRoot(document.getElementById("root")).render(<App />);`,
    );
    const page = await visit(await suite.browser.newContext(), "early.html");
    const status = (text) => page.getByRole("status").getByText(text).waitFor();
    const choose = () => page.getByRole("button", { name: "agent:bob" }).click();
    await status("online");
    await send("early-bird", "hello");
    await choose();
    await page.getByLabel("Message").fill("hi");
    await page.getByLabel("Message").press("Enter");
    await page.getByText("You: hi (certified)").waitFor();

    await page.addInitScript(holdCheck);
    await page.reload();
    await choose();
    await page.getByText("agent:bob: hello (certified)").waitFor();
    await status("opening");
    await page.evaluate(releaseCheck);
    await status("online");
    assert.deepEqual(page.said, []);
  });

  test("the guide's button finds the address of a conversation", async () => {
    await using context = await suite.browser.newContext();
    const page = await visit(context, "write_to.html");
    await page.getByRole("button", { name: "Write to" }).click();
    assert.equal(await (await page.waitForFunction(() => window.address)).jsonValue(), "group:bob,writer");
  });

  test("the README's and the guide's lists show a request, and approve it", async () => {
    const page = await visit(await suite.browser.newContext(), "lists.html");
    await page.getByRole("heading", { name: "online" }).waitFor();
    const { Endpoint } = await import(path.join(project.path, "node_modules/@conclave/client/dist/node.js"));
    const { requestApproval } = await import(path.join(project.path, APPROVALS));
    const ask = async (name, request) => {
      await using asker = await Endpoint.open({ url: suite.deployment.url, name, store: ":memory:" });
      return await requestApproval(asker, "agent:approver", { key: "7", text: "Pay?", ...request });
    };
    const approveIn = (role) => page.getByRole(role).getByRole("button", { name: "Approve" }).click();

    const [{ outcome }] = await Promise.all([ask("shop"), approveIn("main")]);
    assert.equal(outcome, "approved");
    const refund = { input: { euros: 80 }, editable: { euros: { type: "number", maximum: 80 } } };
    const asked = ask("desk", { ...refund, files: [new File(["cells"], "offer.xlsx")] });
    const press = (name) => page.getByRole("button", { name }).click();
    const [download] = await Promise.all([page.waitForEvent("download"), press("offer.xlsx")]);
    assert.equal(download.suggestedFilename(), "offer.xlsx");
    await press("Change euros");
    await page.getByRole("textbox").fill("50");
    await approveIn("complementary");
    assert.deepEqual((await asked).input, { euros: 50 });
    await page.getByRole("status").getByText("Approved with changes").waitFor();
    assert.deepEqual(page.said, []);
  });

  test("every hook of both packages has the error when opening fails, and none waits", async () => {
    await using context = await suite.browser.newContext();
    const page = await visit(context, "failing.html");
    await page.getByText("useConnection name-taken").waitFor();
    const states = await page.locator("main p").allTextContents();
    assert.doesNotMatch(
      await page.locator("aside").textContent(),
      /Catching up|Nothing to approve/,
      "the guide's list",
    );
    assert.ok(states.length >= 5, String(states));
    assert.deepEqual(
      states.filter((state) => !state.endsWith(" name-taken")),
      [],
    );
  });

  test("the provider and its hooks render on a server, and open nothing there", async () => {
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
    assert.throws(() => renderToString(createElement(Page)), /needs a <ConclaveProvider>/);
  });

  test("every page shows the loop that these tests run", () => {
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

  test("the starter shows every post in both tabs of one agent, and goes on in either, also after a full storage", async () => {
    const context = await suite.browser.newContext();
    context.setDefaultTimeout(2 * SOON_MS);
    // This deployment serves the backend at `/` and the client at `/client/`.
    await context.route(/\/(app\/|src\/)/, (route) => {
      const file = new URL(route.request().url()).pathname.replace("/app/", "/index.html");
      const body = read(`apps/cli/init/templates/plain${file}`)
        .replace('url: "/conclave"', "url: location.origin")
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
    await send("starter", "to both");
    await second.getByLabel("Message").fill("from the second");
    await second.getByText("Send", { exact: true }).click();
    for (const page of [first, second]) for (const text of ["to both", "from the second"]) await shows(page, text);
    await first.close();
    await send("starter", "to the last");
    await shows(second, "to the last");

    const { submitApproval } = await import(path.join(project.path, APPROVALS));
    await submitApproval(bob, "agent:starter", { key: "7", text: "Run?", input: { command: `ls${" ".repeat(80)}rm` } });
    assert.equal(await second.getByRole("definition").textContent(), "ls80 spacesrm");

    await quota.fill();
    await bob.send("agent:starter", "no room", { until: "stored" });
    await second.getByRole("alert").getByText("storage for this site is full").waitFor();
    await quota.free();
    await second.getByRole("listitem").filter({ hasText: "no room" }).filter({ hasText: "certified" }).waitFor();
    await shows(second, "no room");
  });
});
