// Searches the source code for patterns that fail only in some runtimes or bundlers (docs/decisions/0049), and for
// sends that are not tracked in `PendingSends`.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { root } from "../support/project.mjs";

/** The source lines of the client, the agent and the CLI, excluding comment lines. */
const lines = ["web-client/ts", "apps/agent/src", "apps/cli"]
  .flatMap((folder) => fs.readdirSync(path.join(root, folder), { recursive: true }).map((name) => `${folder}/${name}`))
  .filter((file) => /\.(tsx?|m?js)$/.test(file) && !/\.test\.mjs$|node_modules|init\/template/.test(file))
  .flatMap((file) =>
    fs
      .readFileSync(path.join(root, file), "utf8")
      .split("\n")
      .map((text, index) => ({ place: `${file}:${index + 1}`, text })),
  )
  .filter(({ text }) => !/^\s*(\/\/|\/?\*)/.test(text));

const placesWhere = (isWrong) => lines.filter(({ text }) => isWrong(text)).map(({ place }) => place);

test("the views treat as many posts as unsettled as the engine retains", () => {
  const numberIn = (file, name) =>
    new RegExp(`${name}\\D* = (\\d+);`).exec(fs.readFileSync(path.join(root, file), "utf8"))[1];
  assert.equal(
    numberIn("web-client/ts/conversations/loader.ts", "const UNSETTLED_POSTS"),
    numberIn("crates/conversation/src/engine/io/limits.rs", "const RETAINED_ACTIONS_MAX"),
  );
});

test("`instanceof` is not used on built-in classes (use web-client/ts/rules/util/type_guards.ts)", () => {
  const declared = lines.flatMap(({ text }) => /\bclass (\w+)/.exec(text)?.[1] ?? []);
  const allowed = new Set([...declared, "CommanderError"]);
  assert.ok(allowed.has("ConclaveError"));
  const isWrong = (text) => [...text.matchAll(/\binstanceof ([\w.]+)/g)].some(([, name]) => !allowed.has(name));
  assert.deepEqual(placesWhere(isWrong), []);
});

test("the wasm module imports no `instanceof` checks, which `dyn_into` and `dyn_ref` generate", () => {
  const glue = fs.readFileSync(path.join(root, "target/client-module/conclave_web_client.js"), "utf8");
  assert.match(glue, /__wbg_isArray_/, "the imports have other names now");
  assert.deepEqual(glue.match(/__wbg_instanceof_\w+/g), null);
});

test("caught errors are not stringified directly, bypassing `describeError`", () => {
  const asText = /\bString\((cause|thrown|error)\)|as Error\)\.message|\$\{(cause|thrown)\}/;
  assert.deepEqual(
    placesWhere((text) => asText.test(text)),
    [],
  );
});

/** Returns the files in `web-client/ts/` that contain a line matching `pattern`. */
const filesAboveWith = (pattern) => [
  ...new Set(
    placesWhere((text) => pattern.test(text))
      .filter((place) => place.startsWith("web-client/ts/"))
      .map((place) => place.split(":")[0]),
  ),
];

test("every client module that calls endpoint.send() tracks the send in `PendingSends`", () => {
  const senders = ["web-client/ts/agents/reply.ts", "web-client/ts/cloudflare/approvals/order_posting.ts"];
  assert.deepEqual(filesAboveWith(/endpoint\.(send|sendOnce)\(/).sort(), senders);
  // Saving a draft sends nothing, but it is tracked too, because `close` must wait for the last save.
  const others = ["web-client/ts/views/send_post.ts", "web-client/ts/react/chat/composer/draft_sync.ts"];
  assert.deepEqual(filesAboveWith(/pendingSends\.runWithPreparation\(/).sort(), [...senders, ...others].sort());
});
