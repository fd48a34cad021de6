// Checks the built site's links, and the code in the guides.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { sitePathFor, resolveLink } from "../../www/build/addresses.mjs";
import { checkoutPath, read, write } from "../../www/build/files.mjs";
import { temporaryFolder } from "../support/deployment.mjs";

const SITE = checkoutPath("target/site");
const ORIGIN = "http://site.invalid";

/** The guides whose TypeScript blocks are self-contained, except that they assume an open `endpoint`. */
const GUIDES = ["README.md", "docs/messages.md", "docs/login.md", "docs/push.md"];

/** Returns the links in the HTML pages under `site` that point to a missing file or anchor. */
function deadLinks(site) {
  const files = new Set(
    fs.readdirSync(site, { recursive: true }).filter((name) => fs.statSync(path.join(site, name)).isFile()),
  );
  const markupOf = (name) =>
    fs.readFileSync(path.join(site, name), "utf8").replace(/(<script[^>]*>).*?<\/script>/gs, "$1");
  const pages = new Map([...files].filter((name) => name.endsWith(".html")).map((name) => [name, markupOf(name)]));
  const isDead = ({ origin, pathname, hash }) => {
    if (origin !== ORIGIN) return false;
    const file = decodeURIComponent(pathname).replace(/\/$/, "/index.html").slice(1);
    return (
      !files.has(file) ||
      (hash !== "" && pages.has(file) && !pages.get(file).includes(` id="${decodeURIComponent(hash.slice(1))}"`))
    );
  };
  return [...pages].flatMap(([name, html]) =>
    [...html.matchAll(/<[^<>]*\s(?:href|src)="([^"]*)"/g)]
      .filter(([, link]) => isDead(new URL(link, `${ORIGIN}/${name}`)))
      .map(([, link]) => `${name}: ${link}`),
  );
}

function scratch(context) {
  const folder = temporaryFolder();
  context.after(folder.remove);
  return folder.path;
}

describe("the site's content", () => {
  test("the site has no broken links or anchors", () => {
    assert.deepEqual(deadLinks(SITE), []);
  });

  test("deadLinks() detects a missing page, image and anchor", (context) => {
    const site = scratch(context);
    write(site, "/a/", '<h1 id="here"></h1>');
    write(site, "/", '<a href="a/#here"></a><a href="/a/#gone"></a><a href="b.md"></a><img src="c.svg">');
    assert.deepEqual(deadLinks(site), ["index.html: /a/#gone", "index.html: b.md", "index.html: c.svg"]);
  });

  test("the search index includes every guide, decision, package README and changelog", () => {
    const searched = new Set(JSON.parse(read("target/site/docs/search.json")).map(({ id }) => id));
    const files = fs.globSync(
      ["{docs,examples}/**/*.md", "{apps/*,web-client}/CHANGELOG.md", "{apps/agent,apps/cli,web-client}/README.md"],
      { cwd: checkoutPath("."), exclude: ["**/node_modules"] },
    );
    assert.deepEqual(
      files.filter((file) => !searched.has(sitePathFor(file))),
      ["docs/README.md"],
    );
  });

  test("the API reference has a page for every entry point of both packages that exports something", () => {
    const modules = [
      ["web-client", ""],
      ["apps/cli", "conclave_"],
    ].flatMap(([folder, prefix]) =>
      Object.entries(JSON.parse(read(`${folder}/package.json`)).exports)
        .filter(([, { types }]) => types !== undefined)
        .map(([entry]) => prefix + (entry.slice("./".length) || "client")),
    );
    const missing = modules.filter((name) => !fs.existsSync(path.join(SITE, `reference/modules/${name}.html`)));
    assert.deepEqual(missing, ["worker"]);
  });

  test("llms.txt lists the pages of the docs index, and its links resolve to Markdown files", () => {
    const text = read("target/site/llms.txt");
    assert.match(text, /^# Conclave\n\n> .+\n(\n## .+\n\n(- \[.+\]\(\/\S+\.md\): .+\n)+)+$/);
    const labelsIn = (markdown) => markdown.match(/^- \[.+?\]/gm);
    assert.deepEqual(labelsIn(text), labelsIn(read("docs/README.md")));
    const reached = new Set(["/llms.txt"]);
    for (const address of reached) {
      const markdown = read(`target/site${address}`);
      assert.match(markdown, /^# /, address);
      for (const [, link] of markdown.matchAll(/\]\(([^):#]+\.md)[#)]/g)) reached.add(link);
    }
    assert.ok(reached.has("/docs/decisions/0042-command-and-local-server.md"));
  });

  test("resolveLink() rejects a link to a hidden file or a file outside the checkout", () => {
    for (const link of ["../.dev.vars", "../%2Egit/config", "../../secret"]) {
      assert.throws(() => resolveLink("docs/keys.md", link), /hidden or outside/);
    }
  });

  test("the README's setup commands match those in the quick start", () => {
    const commandsOf = (file) => /^```sh.*\n(npx [^`]+)/m.exec(read(file))[1];
    assert.equal(commandsOf("README.md"), commandsOf("docs/quick-start.md"));
  });

  test("the TypeScript samples in the guides pass type checking", (context) => {
    const folder = scratch(context);
    for (const guide of GUIDES) {
      const blocks = [...read(guide).matchAll(/^```ts\n(.*?)^```/gms)];
      assert.notEqual(blocks.length, 0, guide);
      blocks.forEach(([, code], at) => write(folder, `${guide}.${at}.mts`, code));
    }
    write(folder, "endpoint.d.ts", 'declare const endpoint: import("@conclave/client").Endpoint;');
    // Declare the service worker events here, because TypeScript's service worker library cannot be combined with
    // its DOM library.
    const events = {
      push: "PushMessageEvent",
      pushsubscriptionchange: "PushMessageEvent",
      notificationclick: "NotificationClickEvent",
    };
    const members = Object.entries(events).map(
      ([type, name]) => `${type}: Event & import("@conclave/client/service-worker").${name};`,
    );
    write(folder, "service_worker.d.ts", `interface WindowEventMap { ${members.join(" ")} }`);
    const settings = {
      extends: checkoutPath("www/tsconfig.json"),
      compilerOptions: { noUnusedLocals: false },
      include: ["**/*"],
    };
    write(folder, "tsconfig.json", JSON.stringify(settings));
    const { status, stdout } = spawnSync(
      process.execPath,
      [checkoutPath("node_modules/.bin/tsc"), "--project", folder],
      {
        encoding: "utf8",
      },
    );
    assert.equal(status, 0, stdout);
  });
});
