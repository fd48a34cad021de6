// Tests that an app's bundle contains only the features that it imports. Users, views, `serve` and React have separate
// entry points.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { build } from "esbuild";
import { FEATURES } from "../../web-client/layers.mjs";
import { ENTRY_POINTS } from "../../www/build/entry_points.mjs";
import { makeProject } from "../support/project.mjs";

describe("an app's bundle", () => {
  const project = makeProject();
  after(() => project.remove());

  /**
   * Bundles `contents` and returns the features whose files the bundler reads, even if it would then drop their code.
   */
  async function featuresIn(contents) {
    const { metafile } = await build({
      stdin: { contents, resolveDir: project.path },
      absWorkingDir: project.path,
      bundle: true,
      format: "esm",
      external: ["react", "cloudflare:workers", "*.wasm"],
      metafile: true,
      write: false,
    });
    const files = Object.keys(metafile.inputs);
    return FEATURES.filter((feature) => files.some((file) => file.includes(`/dist/${feature}/`)));
  }

  test("importing only Endpoint or the worker script bundles no optional features", async () => {
    assert.deepEqual(await featuresIn('export { Endpoint } from "@conclave/client";'), []);
    assert.deepEqual(await featuresIn('import "./node_modules/@conclave/client/dist/conclave_worker.js";'), []);
  });

  test("importing every entry point bundles every feature and needs no extra dependencies", async () => {
    const everything = ENTRY_POINTS.map(([name], at) => `export * as entry${at} from "${name}";`);
    assert.deepEqual(await featuresIn(everything.join("\n")), FEATURES);
  });
});
