// Prepares a template's Worker to run in `AgentObjects`, with the refund action from docs/ask.md added.

import fs from "node:fs";
import path from "node:path";
import { root } from "./project.mjs";
import { read, findSample } from "./samples.mjs";

/**
 * Returns the source of `worker/actions.ts` with the refund action from docs/ask.md added.
 * @param {string} source @param {string} shopUrl The shop origin to use instead of the one in the guide.
 */
export function withRefund(source, shopUrl) {
  const entry = findSample("docs/ask.md", "defineAction").replace("http://127.0.0.1:9090", shopUrl);
  return source.replace("defineAction }", "ActionFailure, $&").replace(/^};$/m, (end) => entry + end);
}

/**
 * Copies the template's Worker into a new folder inside the repository, so that the bundler can resolve its
 * dependencies.
 * @param {string[]} layers The folders in apps/cli/init/templates to copy, in order.
 * @param {string} shopUrl
 */
export function templateWorker(layers, shopUrl) {
  const folder = fs.mkdtempSync(path.join(root, "target/template-"));
  for (const layer of layers)
    fs.cpSync(path.join(root, "apps/cli/init/templates", layer, "worker"), folder, { recursive: true });
  fs.rmSync(path.join(folder, "tsconfig.json"));
  const actions = path.join(folder, "actions.ts");
  fs.writeFileSync(actions, withRefund(fs.readFileSync(actions, "utf8"), shopUrl));
  // Allow spaces in user ids. A real login can return an id with two in a row, which gets a warning in a report.
  const email = path.join(folder, "email.ts");
  fs.writeFileSync(email, fs.readFileSync(email, "utf8").replace("EMAIL = /^[", "$& "));
  const entry = path.join(folder, "entry.js");
  const source = read("tests/agents/starter_assistant_worker.js");
  fs.writeFileSync(entry, source.replaceAll("../../apps/cli/init/templates/chat/worker/", "./"));
  return { entry: path.relative(root, entry), remove: () => fs.rmSync(folder, { recursive: true }) };
}
