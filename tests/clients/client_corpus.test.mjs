// Replays the committed corpus through the fuzz targets of the TypeScript client.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";

const FOLDER = join(import.meta.dirname, "../fuzz");

test("the gRPC-Web response fuzz target passes on every input in its corpus", async () => {
  const entryPoints = [join(FOLDER, "src/targets/grpc_web_response.mjs")];
  const { outputFiles } = await build({ entryPoints, bundle: true, platform: "node", format: "esm", write: false });
  const { fuzz } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
  const corpus = join(FOLDER, "corpus/grpc_web_response");
  const inputs = readdirSync(corpus);
  assert.ok(inputs.length > 0);
  for (const input of inputs) assert.doesNotThrow(() => fuzz(readFileSync(join(corpus, input))), input);
});
