// Sets up a project like a user's app: installs the client's npm tarball into an empty folder, and serves the build
// output.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { vendorClient } from "../../apps/cli/tools/assemble_package.mjs";
import { unpack } from "../../apps/cli/tools/unpack.mjs";
import { temporaryFolder } from "./deployment.mjs";
import { listen } from "./listen.mjs";

/** The repository root. Its `node_modules` contains the tools that the tests run. */
export const root = fileURLToPath(new URL("../../", import.meta.url));

/** Returns the path of the client's npm tarball. */
export function tarball() {
  const packed = path.join(root, "target/npm");
  const names = fs.readdirSync(packed).filter((name) => name.endsWith(".tgz"));
  assert.equal(names.length, 1, `one tarball in ${packed}: ${names}`);
  return path.join(packed, names[0]);
}

/**
 * Returns the path of the executable `name` in the repository's `node_modules/.bin`.
 * @param {string} name
 */
export const tool = (name) => path.join(root, "node_modules/.bin", name);

/** The Python interpreter with the packages that the tests need. `cargo xtask test clients` installs them. */
export const PYTHON = path.join(root, "target/python/bin/python");

/** The oldest versions of Node and the TypeScript compiler that the package supports. */
export const OLDEST_NODE = path.join(root, "tests/oldest/node_modules/node/bin/node");
export const OLDEST_TSC = path.join(root, "tests/oldest/node_modules/typescript/bin/tsc");

/**
 * Creates a temporary project with the client installed. `files` maps paths to the contents to write. Call `remove()`
 * on the result to delete the project.
 * @param {Record<string, string | Buffer>} [files]
 */
export function makeProject(files = {}, { withNpm = false } = {}) {
  const folder = temporaryFolder();
  fs.writeFileSync(path.join(folder.path, "package.json"), JSON.stringify({ type: "module", private: true }));
  if (withNpm) {
    const flags = ["install", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts"];
    execFileSync("npm", [...flags, tarball()], { cwd: folder.path, stdio: "pipe" });
    const installed = fs.readdirSync(path.join(folder.path, "node_modules")).filter((name) => !name.startsWith("."));
    assert.deepEqual(installed, ["@conclave"], "the package needs nothing from a registry");
  } else {
    unpack(tarball(), path.join(folder.path, "node_modules/@conclave/client"));
  }
  /** @param {string} name @param {string | Buffer} content */
  const write = (name, content) => {
    const file = path.join(folder.path, name);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, content);
  };
  for (const [name, content] of Object.entries(files)) write(name, content);
  return { ...folder, write };
}

/** @type {Record<string, string>} */
const TYPES = {
  ".css": "text/css",
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript",
  ".mjs": "text/javascript",
  ".svg": "image/svg+xml",
  ".wasm": "application/wasm",
};

/**
 * Serves a folder's files, adding `headers` to every response.
 * @param {string} folder
 */
export async function serve(folder, headers = {}) {
  const server = http.createServer((request, response) => {
    const { pathname } = new URL(request.url ?? "/", "http://localhost");
    const file = path.join(folder, path.normalize(pathname.endsWith("/") ? `${pathname}index.html` : pathname));
    if (!file.startsWith(folder) || !fs.existsSync(file)) {
      response.writeHead(404).end();
      return;
    }
    response.writeHead(200, { "content-type": TYPES[path.extname(file)] ?? "application/octet-stream", ...headers });
    fs.createReadStream(file).pipe(response);
  });
  return {
    url: await listen(server),
    stop: () =>
      new Promise((resolve) => {
        server.close(resolve);
        server.closeAllConnections();
      }),
  };
}

/**
 * Copies the `conclave` CLI to `folder`, along with the client files that the packaged CLI includes for `verify`.
 * @param {string} folder
 */
export function copyCommand(folder) {
  fs.cpSync(path.join(root, "apps/cli"), folder, { recursive: true });
  vendorClient(folder);
}
