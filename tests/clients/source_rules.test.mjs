// Searches the sources for mistakes that work on the author's machine (docs/decisions/0049), and for a send that nobody
// waits for.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { root } from "../support/project.mjs";

/** The code of the client, the agent and the command, without comments. */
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

test("`instanceof` is used only with our own classes; web-client/ts/rules/util/type_guards.ts recognises built-in ones in any realm", () => {
  const declared = lines.flatMap(({ text }) => /\bclass (\w+)/.exec(text)?.[1] ?? []);
  const allowed = new Set([...declared, "CommanderError"]);
  assert.ok(allowed.has("ConclaveError"));
  const isWrong = (text) => [...text.matchAll(/\binstanceof ([\w.]+)/g)].some(([, name]) => !allowed.has(name));
  assert.deepEqual(placesWhere(isWrong), []);
});

test("the wasm module imports no `instanceof`, as Rust's `dyn_into` and `dyn_ref` would make it", () => {
  const glue = fs.readFileSync(path.join(root, "target/client-module/conclave_web_client.js"), "utf8");
  assert.match(glue, /__wbg_isArray_/, "the imports have other names now");
  assert.deepEqual(glue.match(/__wbg_instanceof_\w+/g), null);
});

test("a caught error becomes text only through `describeError`, which finds its cause and hides secrets", () => {
  const asText = /\bString\((cause|thrown|error)\)|as Error\)\.message|\$\{(cause|thrown)\}/;
  assert.deepEqual(
    placesWhere((text) => asText.test(text)),
    [],
  );
});

/** The files above the `Endpoint` that have a match. */
const filesAboveWith = (pattern) => [
  ...new Set(
    placesWhere((text) => pattern.test(text))
      .filter((place) => place.startsWith("web-client/ts/"))
      .map((place) => place.split(":")[0]),
  ),
];

test("every sender above the endpoint lists its work in `PendingSends`, so `settled` and a sign-out overlook none", () => {
  const senders = ["web-client/ts/agents/reply.ts", "web-client/ts/conversations/send_post.ts"];
  assert.deepEqual(filesAboveWith(/endpoint\.(send|sendOnce)\(/).sort(), senders);
  // A draft sends nothing, but `close` must wait for its last save.
  const draft = "web-client/ts/react/chat/composer/draft_sync.ts";
  assert.deepEqual(filesAboveWith(/pendingSends\.runWithPreparation\(/).sort(), [...senders, draft]);
});
