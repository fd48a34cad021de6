// An app pays only for what it imports: users, views, `serve` and React live in entry points of their own.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { build } from "esbuild";
import { ENTRY_POINTS } from "../../www/build/entry_points.mjs";
import { makeProject } from "../support/project.mjs";

/** Each is a folder in `dist/`. */
const LAYERS = ["agents", "app", "conversations", "react", "users"];

describe("the bundle of an app", () => {
  const project = makeProject();
  after(() => project.remove());

  /** The layers of which the bundler reads a file, even if it would then drop that file's code. */
  async function layersIn(contents) {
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
    return LAYERS.filter((layer) => files.some((file) => file.includes(`/dist/${layer}/`)));
  }

  test("has none of the layers above Endpoint if the app imports only Endpoint, in the page or in its worker", async () => {
    assert.deepEqual(await layersIn('export { Endpoint } from "@conclave/client";'), []);
    assert.deepEqual(await layersIn('import "./node_modules/@conclave/client/dist/conclave_worker.js";'), []);
  });

  test("needs no further package for any entry point", async () => {
    const everything = ENTRY_POINTS.map(([name], at) => `export * as entry${at} from "${name}";`);
    assert.deepEqual(await layersIn(everything.join("\n")), LAYERS);
  });

  test("has each layer that the app imports", async () => {
    assert.deepEqual(
      await layersIn('export * as app from "@conclave/client/app"; export * as react from "@conclave/client/react";'),
      LAYERS,
    );
  });
});
