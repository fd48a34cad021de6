// Checks the `conclave` command and its templates for a forgotten `await`, with the rules in `lint_awaits.json`.
//
// The rules ignore a call whose type is unknown, and a template's imports resolve only in an app. Each template is
// therefore assembled in a temporary folder, with links to the packages. Build the client first.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { LAYERS } from "../../apps/cli/init/command.mjs";

const ROOT = path.join(import.meta.dirname, "../..");
const TEMPLATES = "apps/cli/init/templates";
const WORKER = "apps/cli/worker";

/** The settings for the plain template, which is JavaScript and has no `tsconfig.json`. */
const JAVASCRIPT_PROJECT = {
  compilerOptions: { target: "ESNext", module: "Preserve", strict: true, allowJs: true, noEmit: true },
};

/** The settings for `WORKER`. It belongs to the project in `edge`, but oxlint looks only in a file's parent folders. */
const WORKER_PROJECT = { extends: path.join(ROOT, "edge/tsconfig.json"), include: ["."] };

/** Links `target`, a path in the repository, into the `node_modules` of `folder`. Throws if it does not exist. */
function link(/** @type {string} */ folder, /** @type {string} */ name, /** @type {string} */ target) {
  const place = path.join(folder, "node_modules", name);
  fs.mkdirSync(path.dirname(place), { recursive: true });
  fs.symlinkSync(fs.realpathSync(path.join(ROOT, target)), place);
}

/** Assembles the app that consists of `layers` in the folder `app`. */
function assemble(/** @type {string} */ app, /** @type {string[]} */ layers) {
  for (const layer of layers) fs.cpSync(path.join(ROOT, TEMPLATES, layer), app, { recursive: true });
  const project = path.join(app, "tsconfig.json");
  if (!fs.existsSync(project)) fs.writeFileSync(project, JSON.stringify(JAVASCRIPT_PROJECT));
  link(app, "@conclave/client", "target/client-package");
  link(app, "conclave", "apps/cli");
}

/** Runs oxlint in the folder `cwd`, and makes this script fail if it reports a problem. */
function lint(/** @type {string} */ cwd, /** @type {string[]} */ args) {
  const oxlint = path.join(ROOT, "node_modules/oxlint/bin/oxlint");
  const config = path.join(import.meta.dirname, "lint_awaits.json");
  const command = [oxlint, "--type-aware", "--config", config, ...args];
  if (spawnSync(process.execPath, command, { cwd, stdio: "inherit" }).status !== 0) process.exitCode = 1;
}

lint(ROOT, ["--ignore-pattern", TEMPLATES, "--ignore-pattern", WORKER, "apps/cli"]);

const apps = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-lint-"));
try {
  link(apps, "", "node_modules");
  for (const [name, layers] of Object.entries(LAYERS)) assemble(path.join(apps, name), layers);
  fs.cpSync(path.join(ROOT, WORKER), path.join(apps, WORKER), { recursive: true });
  fs.writeFileSync(path.join(apps, WORKER, "tsconfig.json"), JSON.stringify(WORKER_PROJECT));
  lint(apps, ["--ignore-pattern", "node_modules", WORKER, ...Object.keys(LAYERS)]);
} finally {
  fs.rmSync(apps, { recursive: true });
}
