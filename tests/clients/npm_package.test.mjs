// Tests the packed npm package in an empty project: its behaviour in Node, its types and tree shaking.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { build } from "esbuild";
import { makeProject, OLDEST_NODE, OLDEST_TSC, root, tarball, tool } from "../support/project.mjs";
import { oldestVersion } from "../support/readme.mjs";

/** Very strict compiler settings, which an app may also apply to imported types. */
const STRICT = {
  compilerOptions: {
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    noPropertyAccessFromIndexSignature: true,
    noImplicitOverride: true,
    verbatimModuleSyntax: true,
    isolatedModules: true,
    skipLibCheck: false,
    noEmit: true,
    target: "es2022",
    lib: ["es2022", "dom"],
    types: [],
  },
  files: ["program.ts"],
};

const MODULE = "conclave_web_client_bg.wasm";

describe("the npm package", () => {
  let project;
  /** The subpaths of `@conclave/client` that have type declarations: "", "/backend" and so on. */
  let entries;

  before(() => {
    project = makeProject({}, { withNpm: true });
    const { exports } = JSON.parse(
      fs.readFileSync(path.join(project.path, "node_modules/@conclave/client/package.json"), "utf8"),
    );
    // Skip the Cloudflare entry point, which needs that runtime and its types and is covered by
    // tests/agents/agent_object.test.mjs. Also skip the React entry point, because this project must work without
    // React. It is covered by tests/browser/shown_code.test.mjs.
    entries = Object.entries(exports)
      .filter(([name, target]) => typeof target === "object" && name !== "./cloudflare" && name !== "./react")
      .map(([name]) => name.slice(1));
  });
  after(() => project?.remove());

  const runNode = (script) =>
    spawnSync(process.execPath, ["--input-type=module", "--eval", script], { cwd: project.path, encoding: "utf8" });

  test("each entry point can be imported in Node without adding globals", () => {
    // Skip the worker script, which has side effects by design.
    for (const entry of entries.filter((name) => name !== "/worker")) {
      const { stdout, stderr, status } = runNode(`
        const before = Object.keys(globalThis).length;
        const { ConclaveError } = await import("@conclave/client${entry}");
        if (Object.keys(globalThis).length !== before) throw new Error("a global was added");
        console.log(typeof ConclaveError);
      `);
      assert.equal(status, 0, stderr);
      assert.equal(stdout.trim(), "function", `@conclave/client${entry}`);
    }
  });

  test("Backend runs in Node and fails with `unavailable` if the deployment is unreachable", () => {
    const { stdout, stderr, status } = runNode(`
      const { Backend, ConclaveError, topics } = await import("@conclave/client/backend");
      console.log(topics.groupMessages(new Uint8Array(16)));
      await Backend.connect({ url: "http://127.0.0.1:1" })
        .catch((error) => console.log(error instanceof ConclaveError, error.code, error.retryable));
    `);
    assert.equal(status, 0, stderr);
    assert.equal(stdout, `${"00".repeat(17)}\ntrue unavailable true\n`);
  });

  test("the browser build's Endpoint.open() fails with `store-unavailable` outside a browser", () => {
    const { stdout, stderr, status } = runNode(`
      const { Endpoint } = await import("./node_modules/@conclave/client/dist/index.js");
      await Endpoint.open({ url: "http://127.0.0.1:1", name: "alice" }).catch((error) => console.log(error.code));
    `);
    assert.equal(status, 0, stderr);
    assert.equal(stdout.trim(), "store-unavailable");
  });

  test("the package's types resolve in every kind of ESM project", () => {
    const flags = [tarball(), "--profile", "esm-only", "--exclude-entrypoints", MODULE, "--no-emoji", "--no-color"];
    const { stdout, stderr, status } = spawnSync(tool("attw"), flags, { encoding: "utf8" });
    assert.equal(status, 0, stdout + stderr);
  });

  test("the oldest tested Node and TypeScript versions match the minimums in the README", () => {
    const version = (program) => spawnSync(program, ["--version"], { encoding: "utf8" }).stdout.match(/\d+\.\d+/)[0];
    assert.deepEqual([version(OLDEST_NODE), version(OLDEST_TSC)], [oldestVersion("Node"), oldestVersion("TypeScript")]);
    const { engines } = JSON.parse(fs.readFileSync(path.join(root, "web-client/package.json"), "utf8"));
    assert.ok(engines.node.startsWith(`^${oldestVersion("Node")}.0`), engines.node);
  });

  for (const [age, tsc, resolution] of [
    ["current", tool("tsc"), { module: "nodenext" }],
    ["current", tool("tsc"), { module: "esnext", moduleResolution: "bundler" }],
    ["oldest", OLDEST_TSC, { module: "esnext", moduleResolution: "node10", skipDefaultLibCheck: true }],
  ]) {
    test(`the types accept valid code and reject invalid code (${age} compiler, module ${resolution.module})`, () => {
      const compile = (source) => {
        project.write("program.ts", source);
        const { files, compilerOptions } = STRICT;
        project.write(
          "tsconfig.json",
          JSON.stringify({ files, compilerOptions: { ...compilerOptions, ...resolution } }),
        );
        return spawnSync(tsc, ["--project", "."], { cwd: project.path, encoding: "utf8" });
      };
      const everything = entries.map(
        (entry, at) =>
          `import type * as entry${at} from "@conclave/client${entry}";\nexport type Entry${at} = typeof entry${at};`,
      );
      const right = compile(`
        ${everything.join("\n")}
        import { Endpoint, ConclaveError } from "@conclave/client";
        const endpoint = await Endpoint.open({ url: new URL("https://conclave.example"), name: "alice" });
        try {
          const { postId } = await endpoint.send("agent:bob", "hello", { signal: AbortSignal.timeout(1000) });
          const text: string = postId;
          console.log(text);
        } catch (error) {
          if (error instanceof ConclaveError && error.code === "unknown-agent") console.log(error.retryable);
        }
        for await (const { message, acknowledge } of endpoint.messages()) {
          const sender: \`agent:\${string}\` = message.sender;
          console.log(sender);
          await acknowledge();
        }
        interface Order { id: number; note?: string; parts: Order[] }
        declare const order: Order;
        await endpoint.send("agent:bob", [{ type: "text", text: "an order" }, { type: "data", value: order }]);
        await endpoint.close();
      `);
      assert.equal(right.status, 0, right.stdout);
      const wrong = compile(`
        import { Endpoint } from "@conclave/client";
        const endpoint = await Endpoint.open({ name: "alice" });
        await endpoint.send("bob", 1);
      `);
      assert.notEqual(wrong.status, 0);
    });
  }

  test("the public types do not import the wasm module's declarations", () => {
    const imports = entries.map((entry, at) => `export type * as entry${at} from "@conclave/client${entry}";`);
    project.write("program.ts", imports.join("\n"));
    project.write(
      "tsconfig.json",
      JSON.stringify({ ...STRICT, compilerOptions: { ...STRICT.compilerOptions, module: "nodenext" } }),
    );
    const { stdout } = spawnSync(tool("tsc"), ["--project", ".", "--listFilesOnly"], {
      cwd: project.path,
      encoding: "utf8",
    });
    assert.match(stdout, /dist\/endpoint\/endpoint\.d\.ts/);
    assert.doesNotMatch(stdout, /conclave_web_client/);
  });

  /** Bundles a program and returns the package files that remain in the bundle. */
  const kept = async (contents) => {
    const { metafile } = await build({
      stdin: { contents, resolveDir: project.path },
      bundle: true,
      format: "esm",
      outdir: "unused",
      write: false,
      metafile: true,
      minify: true,
      logLevel: "error",
    });
    return Object.values(metafile.outputs)
      .flatMap(({ inputs }) => Object.entries(inputs))
      .filter(([, { bytesInOutput }]) => bytesInOutput > 0)
      .map(([file]) => file)
      .filter((file) => file.includes("@conclave/client"));
  };

  test("tree shaking removes the parts of the package that an app does not use", async () => {
    const whole = await kept(`import { Endpoint } from "@conclave/client"; console.log(Endpoint);`);
    assert.ok(
      whole.some((file) => file.endsWith("conclave_web_client.js")),
      "an endpoint needs the module's glue",
    );
    const error = await kept(`import { ConclaveError } from "@conclave/client"; console.log(ConclaveError);`);
    assert.deepEqual(
      error.map((file) => path.basename(file)),
      ["errors.js"],
    );
    assert.deepEqual(await kept(`import "@conclave/client";`), []);
    const backend = await kept(`import { Backend } from "@conclave/client/backend"; console.log(Backend);`);
    assert.ok(backend.length > 0);
    const ofEngine = backend.filter((file) =>
      /conclave_web_client|\/(core|endpoint|local_endpoint|history|messages)\.js$|\/tabs\//.test(file),
    );
    assert.deepEqual(ofEngine, []);
  });

  test("the generated error table matches the built package", () => {
    const script = path.join(root, "web-client/tools/errors.mjs");
    const { stderr, status } = spawnSync(process.execPath, [script, "--check"], { encoding: "utf8" });
    assert.equal(status, 0, stderr);
  });
});
