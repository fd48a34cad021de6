// Tests that an app can use the package in its own Jest and Vitest tests. Each test environment has different globals,
// and some run in a separate JavaScript realm.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { Machine } from "../support/machine.mjs";
import { root, tool } from "../support/project.mjs";

/**
 * The source of a module that pastes a file into the chat and presses Enter, with events like those of Testing Library.
 * Like many apps, it stubs `IntersectionObserver`, which jsdom lacks.
 */
const CHAT = `
  import { Chat, ConclaveProvider } from "@conclave/client/react";
  import { createElement } from "react";
  import { createRoot } from "react-dom/client";
  export async function sendInChat(endpoint, address) {
    globalThis.IntersectionObserver ??= class { observe() {} unobserve() {} disconnect() {} };
    const page = document.body.appendChild(document.createElement("div"));
    const find = async (selector) => {
      while (!page.querySelector(selector)) await new Promise((resolve) => setTimeout(resolve, 10));
      return page.querySelector(selector);
    };
    const app = createRoot(page);
    app.render(createElement(ConclaveProvider, { endpoint }, createElement(Chat, { address, autoFocus: true })));
    await find(".conclave-post");
    const field = await find("textarea");
    const file = new File(["order"], "order.txt");
    const clipboardData = { getData: () => "", files: [file], items: [{ getAsFile: () => file }] };
    field.dispatchEvent(Object.assign(new Event("paste", { bubbles: true }), { clipboardData }));
    await find("[aria-label=Send][aria-disabled=false]");
    field.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true }));
    const { textContent } = await find("[data-mine][data-status=certified]");
    app.unmount();
    return textContent;
  }`;

const machine = new Machine();
before(async () => {
  await machine.start({ CONCLAVE_FILES_ENABLED: "true" });
  for (const name of ["jest-environment-jsdom", "react", "react-dom"])
    fs.symlinkSync(path.join(root, "node_modules", name), machine.file(`node_modules/${name}`));
  machine.project.write("chat.js", CHAT);
});
after(() => machine.stop());

/**
 * Returns the source of a test that covers HTTP calls, the stream, memory and file stores, an attachment, verifying an
 * export, and the chat component if there is a DOM.
 */
const scenario = (name) => `
  import { Endpoint, readFiles } from "@conclave/client";
  import { verify } from "@conclave/client/verify";
  let alice, bob;
  // An open endpoint would keep a failed run from ending.
  afterAll(() => Promise.all([alice?.close(), bob?.close()]), 60_000);
  test("two agents talk", async () => {
    const url = process.env.CONCLAVE_URL;
    alice = await Endpoint.open({ url, name: "${name}-a", store: ":memory:" });
    bob = await Endpoint.open({ url, name: "${name}-b", store: "${name}.db" });
    const file = await alice.attach(new File(["quote"], "quote.txt"));
    await alice.send(bob.address, [{ type: "data", value: { order: 17 } }, file]);
    const { message } = (await bob.messages().next()).value;
    expect(message.content[0].value).toEqual({ order: 17 });
    expect(await (await bob.download(readFiles(message.content)[0])).text()).toBe("quote");
    expect((await verify(await alice.export(bob.address), await alice.registryKey())).signaturesValid).toBe(true);
    await expect(alice.send("agent:nobody", "hello")).rejects.toMatchObject({ code: "unknown-agent" });
    if (globalThis.document) {
      const { sendInChat } = await import("../chat.js");
      expect(await sendInChat(bob, alice.address)).toContain("order.txt");
    }
  }, 60_000);`;

/** Runs the scenario in each environment, using a single process of the test runner. */
async function run(runner, environments, command) {
  for (const environment of environments) {
    const name = `${runner}-${path.parse(environment).name}`;
    machine.project.write(`${runner}/${name}.test.js`, `/** @${runner}-environment ${environment} */${scenario(name)}`);
  }
  const child = machine.spawn([process.execPath, ...command], { env: { NO_COLOR: "1" } });
  const status = await child.ended;
  const output = [...child.lines, child.stderr].join("\n");
  assert.equal(status, 0, output);
  assert.match(output, new RegExp(`Tests:? +${environments.length} passed`));
}

test("the package works under Jest", async () => {
  machine.project.write("jest.config.json", JSON.stringify({ roots: ["jest"], transform: {}, cache: false }));
  const readme = fs.readFileSync(path.join(root, "web-client/README.md"), "utf8");
  machine.project.write("jsdom-with-node.js", /^\/\/ jsdom-with-node\.js[^`]+/m.exec(readme)[0]);
  await run("jest", ["node", "./jsdom-with-node.js"], ["--experimental-vm-modules", tool("jest"), "--runInBand"]);
});

test("the package works under Vitest", async () => {
  await run(
    "vitest",
    ["node", "jsdom", "happy-dom"],
    [tool("vitest"), "run", "--dir=vitest", "--globals", "--maxWorkers=1"],
  );
});
