// Prepares the Worker of a template for `AgentObjects`, with the refund that docs/ask.md adds to it.

import fs from "node:fs";
import path from "node:path";
import { root } from "./project.mjs";
import { read, findSample } from "./samples.mjs";

/**
 * Follows docs/ask.md: returns the source of `worker/actions.ts` with the guide's refund added.
 * @param {string} source @param {string} shopUrl The origin to use instead of the guide's.
 */
export function withRefund(source, shopUrl) {
  const entry = findSample("docs/ask.md", "defineAction").replace("http://127.0.0.1:9090", shopUrl);
  return source.replace("defineAction }", "ActionFailure, $&").replace(/^};$/m, (end) => entry + end);
}

/**
 * Copies the Worker into a new folder inside the checkout, where the bundler finds the template's packages.
 * @param {string[]} layers The folders of apps/cli/init/templates. @param {string} shopUrl
 */
export function templateWorker(layers, shopUrl) {
  const folder = fs.mkdtempSync(path.join(root, "target/template-"));
  for (const layer of layers)
    fs.cpSync(path.join(root, "apps/cli/init/templates", layer, "worker"), folder, { recursive: true });
  fs.rmSync(path.join(folder, "tsconfig.json"));
  const actions = path.join(folder, "actions.ts");
  fs.writeFileSync(actions, withRefund(fs.readFileSync(actions, "utf8"), shopUrl));
  // A real login can return an id with a space, which gets a warning in a report.
  const login = path.join(folder, "login.ts");
  fs.writeFileSync(login, fs.readFileSync(login, "utf8").replace("EMAIL = /^[", "$& "));
  const entry = path.join(folder, "entry.js");
  const source = read("tests/agents/starter_assistant_worker.js");
  fs.writeFileSync(entry, source.replaceAll("../../apps/cli/init/templates/chat/worker/", "./"));
  return { entry: path.relative(root, entry), remove: () => fs.rmSync(folder, { recursive: true }) };
}
