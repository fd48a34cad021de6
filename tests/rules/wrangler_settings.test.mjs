// Keeps the wrangler configurations that we ship, and those that the guides show, in agreement.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { parse as parseToml } from "smol-toml";
import { root } from "../support/project.mjs";
import { read, readSamples } from "../support/samples.mjs";

/**
 * The settings that every Worker with the backend or an agent needs. 300,000 ms is the highest CPU limit that
 * Cloudflare allows.
 */
const SHARED = {
  compatibility_flags: ["global_fetch_strictly_public", "no_web_socket_compression"],
  limits: { cpu_ms: 300_000 },
  observability: { enabled: true },
};

const SHIPPED = ["wrangler.toml", "apps/cli/init/templates/*/wrangler.*", "examples/*/wrangler.*"];

/** JSONC with its comments and trailing commas is a JavaScript expression. */
const parseJsonc = (text) => new Function(`return ${text}`)();

function assertAgrees({ compatibility_flags, limits, observability }) {
  const own = { compatibility_flags: compatibility_flags.toSorted(), limits, observability };
  // The TOML parser's tables have no prototype.
  assert.deepEqual(structuredClone(own), SHARED);
}

test("each pattern finds a configuration", () => {
  for (const pattern of SHIPPED) assert.notDeepEqual(fs.globSync(pattern, { cwd: root }), [], pattern);
});

for (const file of fs.globSync(SHIPPED, { cwd: root })) {
  test(`${file} has the shared flags, CPU limit and logs`, () => {
    const parse = file.endsWith(".toml") ? parseToml : parseJsonc;
    assertAgrees(parse(read(file)));
  });
}

test("the guide for an app's own Worker shows the same settings", () => {
  const [{ code }] = readSamples("docs/own-worker.md", "jsonc");
  assertAgrees(parseJsonc(code));
});

test("the guide to deploying asks for the same CPU limit and logs", () => {
  const [{ code }] = readSamples("docs/deploy.md", "jsonc");
  const { limits, observability } = SHARED;
  assert.deepEqual(parseJsonc(`{${code}}`), { limits, observability });
});
