// Builds and serves apps from the packed package with common bundlers, and checks that two agents can exchange a post
// in Chromium. Each bundler is tested in a current version and in the oldest version that the README lists as
// supported.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, describe, test } from "node:test";
import { promisify } from "node:util";
import { loadOldest } from "../oldest/load.mjs";
import { collectErrors } from "../support/browser.mjs";
import { LOCATED } from "../support/located_pictures.mjs";
import { makeProject, serve } from "../support/project.mjs";
import { oldestVersion, contentSecurityPolicy, VITE_LINE } from "../support/readme.mjs";
import { inBrowser } from "../support/suite.mjs";
import { DEFAULT_DEADLINE_MS } from "../support/until.mjs";

/**
 * Opens two agents, sends a post from one to the other, and writes the received text into the page. The post has a
 * photo, because the code that removes its location is imported dynamically.
 */
const APP = `
import { Endpoint, readFiles } from "@conclave/client";
import { conversation } from "@conclave/client/app";

const parameters = new URLSearchParams(location.search);
const output = document.querySelector("output");
const photo = new Blob([Uint8Array.of(${LOCATED.jpeg.join()})]);
async function main() {
  const open = (role) => Endpoint.open({ url: parameters.get("backend"), name: parameters.get("app") + "-" + role });
  const [writer, reader] = await Promise.all(["writer", "reader"].map(open));
  if (writer.state.role !== "attached") throw new Error("the endpoint does not run in a worker");
  const heard = (async () => {
    for await (const { message, acknowledge } of reader.messages()) {
      await acknowledge();
      const received = await reader.download(readFiles(message.content)[0]);
      if ((await received.text()) === (await photo.text())) throw new Error("the photo was not cleaned");
      return message.sender + ": " + message.content[0].text;
    }
  })();
  await conversation(writer, reader.address).send("hello", { files: [photo] });
  output.textContent = await heard;
  await Promise.all([writer.close(), reader.close()]);
}
main().catch((error) => (output.textContent = "failed: " + (error.stack ?? error)));
`;

const page = (script, kind = 'type="module"') => `<!doctype html>
<meta charset="utf-8">
<title>An app</title>
<output></output>
<script ${kind} src="${script}"></script>
`;

const MODULE = "conclave_web_client_bg.wasm";
const LOCAL = { host: "127.0.0.1", port: 0 };

const viteOptions = (root) => ({ root, logLevel: "warn", configFile: false });

const webpackOptions = (context, mode) => ({
  context,
  mode,
  entry: "./app.js",
  output: { path: path.join(context, "dist"), filename: "app.js" },
});

function esbuildOptions(folder) {
  // esbuild leaves `new URL(…, import.meta.url)` unchanged, so copy the module next to the scripts.
  fs.copyFileSync(path.join(folder, "node_modules/@conclave/client/dist", MODULE), path.join(folder, "dist", MODULE));
  const entryPoints = { app: "app.js", conclave_worker: "@conclave/client/worker" };
  return { absWorkingDir: folder, entryPoints, bundle: true, format: "esm", splitting: true, outdir: "dist" };
}

const LOADERS = { current: (id) => import(id), oldest: loadOldest };

/**
 * The bundlers, keyed by their name in the README. `build` writes the `dist` folder, and `develop` starts the dev
 * server.
 */
const BUNDLERS = {
  Vite: {
    files: { "index.html": page("/app.js") },
    build: (vite, folder) => vite.build({ ...viteOptions(folder), base: "./" }),
    async develop(vite, folder, _age, options = {}) {
      const server = await vite.createServer({ ...viteOptions(folder), server: LOCAL, ...options });
      await server.listen();
      return { port: server.httpServer.address().port, stop: () => server.close() };
    },
  },
  webpack: {
    files: { "dist/index.html": page("app.js", "defer") },
    async build(webpack, folder, age) {
      // Minify only with the current version: both use the same Terser, and minifying takes most of the build time.
      const optimization = { minimize: age === "current" };
      const stats = await promisify(webpack)({ ...webpackOptions(folder, "production"), optimization });
      assert.ok(!stats.hasErrors(), stats.toString("errors-only"));
    },
    async develop(webpack, folder, age) {
      const { default: DevServer } = await LOADERS[age]("webpack-dev-server");
      const quiet = { stats: "errors-only", infrastructureLogging: { level: "warn" } };
      const compiler = webpack({ ...webpackOptions(folder, "development"), ...quiet });
      const server = new DevServer({ ...LOCAL, static: path.join(folder, "dist") }, compiler);
      await server.start();
      return { port: server.server.address().port, stop: () => server.stop() };
    },
  },
  esbuild: {
    files: { "dist/index.html": page("app.js") },
    build: (esbuild, folder) => esbuild.build({ ...esbuildOptions(folder), minify: true }),
    async develop(esbuild, folder) {
      const context = await esbuild.context({ ...esbuildOptions(folder), write: false });
      const { port } = await context.serve({ host: LOCAL.host, servedir: path.join(folder, "dist") });
      return { port, stop: () => context.dispose() };
    },
  },
};

describe("an app that uses the packed package", () => {
  const suite = inBrowser({ variables: { CONCLAVE_FILES_ENABLED: "true" } });
  const projects = [];

  after(() => {
    for (const project of projects) project.remove();
  });

  const project = (files) => {
    const made = makeProject(files);
    projects.push(made);
    return made;
  };

  /** Opens the app at `url` in a fresh profile and checks that its agents exchange a post without errors. */
  const talks = async (url, app) => {
    const context = await suite.browser.newContext();
    try {
      const opened = await context.newPage();
      const said = collectErrors(opened, app);
      await opened.goto(`${url}/?${new URLSearchParams({ backend: suite.deployment.url, app })}`);
      const output = opened.locator("output").filter({ hasText: /./ });
      await output.waitFor({ timeout: 2 * DEFAULT_DEADLINE_MS, state: "attached" }).catch((error) => {
        throw new Error(`${error.message}\n${said.join("\n")}`);
      });
      assert.equal(await output.textContent(), `agent:${app}-writer: hello`, said.join("\n"));
      assert.deepEqual(said, []);
    } finally {
      await context.close();
    }
  };

  const served = async (folder, app, headers) => {
    const server = await serve(folder, headers);
    try {
      await talks(server.url, app);
    } finally {
      await server.stop();
    }
  };

  /** Checks that the app's agents exchange a post when served by the given dev server, then stops the server. */
  const developed = async ({ port, stop }, app) => {
    try {
      await talks(`http://${LOCAL.host}:${port}`, app);
    } finally {
      await stop();
    }
  };

  for (const [name, { files, build, develop }] of Object.entries(BUNDLERS)) {
    for (const [age, load] of Object.entries(LOADERS)) {
      const id = name.toLowerCase();
      const bundler = () => load(id).then((module) => module.default ?? module);

      test(`the app works when built by the ${age} ${name}, under the README's Content Security Policy`, async () => {
        // Check the version, because npm decides which of the bundler's two versions is hoisted to the root, and an
        // update can swap them.
        const { version } = await bundler();
        assert.equal(version === `${oldestVersion(name)}.0`, age === "oldest", `this is ${name} ${version}`);
        const { path: folder } = project({ "app.js": APP, ...files });
        await build(await bundler(), folder, age);
        const headers = { "content-security-policy": contentSecurityPolicy(suite.deployment.url) };
        await served(path.join(folder, "dist"), `${age}-${id}-build`, headers);
      });

      test(`the app works when served by the dev server of the ${age} ${name}`, async () => {
        const { path: folder } = project({ "app.js": APP, ...files });
        await developed(await develop(await bundler(), folder, age), `${age}-${id}-dev`);
      });
    }
  }

  test("in a workspace, the oldest Vite dev server needs the setting shown in the error and README", async () => {
    const { files, develop } = BUNDLERS.Vite;
    const workspace = project({
      "package.json": JSON.stringify({ workspaces: ["web"] }),
      "web/package.json": "{}",
      "web/app.js": APP,
      "web/index.html": files["index.html"],
    });
    const start = async (options) =>
      develop(await loadOldest("vite"), path.join(workspace.path, "web"), "oldest", options);
    // The assertion error's `actual` is the text shown on the page.
    await assert.rejects(developed(await start(), "workspace"), ({ actual }) => actual.includes(VITE_LINE));
    await developed(await start(new Function(`return { ${VITE_LINE} }`)()), "workspace");
  });

  test("the package works without a bundler, under the README's Content Security Policy", async () => {
    // Cover both ways of loading the WebAssembly module: one worker fetches it itself, and the other receives it from
    // the page.
    const app = APP.replace('"@conclave/client"', '"./node_modules/@conclave/client/dist/index.js"')
      .replace('"@conclave/client/app"', '"./node_modules/@conclave/client/dist/app.js"')
      .replace("Endpoint.open({", 'Endpoint.open({ worker: role === "reader" ? "dedicated" : undefined,');
    const { path: folder } = project({ "app.js": app, "index.html": page("app.js") });
    await served(folder, "plain", { "content-security-policy": contentSecurityPolicy(suite.deployment.url) });
  });
});
