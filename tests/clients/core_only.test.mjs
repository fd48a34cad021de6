// An app pays only for what it imports: users, views, `serve` and React live in entry points of their own.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { build } from "esbuild";
import { FEATURES } from "../../web-client/layers.mjs";
import { ENTRY_POINTS } from "../../www/build/entry_points.mjs";
import { makeProject } from "../support/project.mjs";

describe("the bundle of an app", () => {
  const project = makeProject();
  after(() => project.remove());

  /** The features of which the bundler reads a file, even if it would then drop that file's code. */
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

  test("has no feature if the app imports only Endpoint, in the page or in its worker", async () => {
    assert.deepEqual(await featuresIn('export { Endpoint } from "@conclave/client";'), []);
    assert.deepEqual(await featuresIn('import "./node_modules/@conclave/client/dist/conclave_worker.js";'), []);
  });

  test("has every feature if the app imports every entry point, and needs no further package", async () => {
    const everything = ENTRY_POINTS.map(([name], at) => `export * as entry${at} from "${name}";`);
    assert.deepEqual(await featuresIn(everything.join("\n")), FEATURES);
  });
});
