// Checks that the wrangler configurations that we ship agree with each other and with those shown in the guides.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { parse as parseToml } from "smol-toml";
import { root } from "../support/project.mjs";
import { read, readSamples } from "../support/samples.mjs";

/**
 * The settings required by every Worker that runs the backend or an agent. 300,000 ms is the highest CPU limit that
 * Cloudflare allows.
 */
const SHARED = {
  compatibility_flags: ["global_fetch_strictly_public", "no_web_socket_compression"],
  limits: { cpu_ms: 300_000 },
  observability: { enabled: true, logs: { invocation_logs: false } },
  code_update_strategy: { mode: "immediate" },
};

const SHIPPED = ["wrangler.toml", "apps/cli/init/templates/*/wrangler.*", "examples/*/wrangler.*"];

/** Parses JSONC by evaluating it as a JavaScript expression, which allows comments and trailing commas. */
const parseJsonc = (text) => new Function(`return ${text}`)();

function assertAgrees({ compatibility_flags, limits, observability, durable_objects }) {
  const { code_update_strategy } = durable_objects;
  const own = { compatibility_flags: compatibility_flags.toSorted(), limits, observability, code_update_strategy };
  // The TOML parser returns objects with a null prototype, so clone them into plain objects before comparing.
  assert.deepEqual(structuredClone(own), SHARED);
}

test("each glob pattern matches at least one wrangler configuration", () => {
  for (const pattern of SHIPPED) assert.notDeepEqual(fs.globSync(pattern, { cwd: root }), [], pattern);
});

for (const file of fs.globSync(SHIPPED, { cwd: root })) {
  test(`${file} has the shared compatibility flags, CPU limit, update strategy and observability settings`, () => {
    const parse = file.endsWith(".toml") ? parseToml : parseJsonc;
    assertAgrees(parse(read(file)));
  });
}

test("the sample in docs/own-worker.md has the shared wrangler settings", () => {
  const [{ code }] = readSamples("docs/own-worker.md", "jsonc");
  assertAgrees(parseJsonc(code));
});

test("the sample in docs/deploy.md has the shared CPU limit and observability settings", () => {
  const [{ code }] = readSamples("docs/deploy.md", "jsonc");
  const { limits, observability } = SHARED;
  assert.deepEqual(parseJsonc(`{${code}}`), { limits, observability });
});

test("the changes in docs/vite.md set the shared update strategy", () => {
  const [, strategy] = /^\+ +"code_update_strategy": (.*),$/m.exec(read("docs/vite.md")) ?? [];
  assert.deepEqual(parseJsonc(strategy), SHARED.code_update_strategy);
});
