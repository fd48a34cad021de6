// Tests the packed `@conclave/approvals` in an empty project, and that the client needs nothing of it.
// tests/release/own_worker.test.mjs runs an app that has only the client, and npm_package.test.mjs checks the types of one.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, describe, test } from "node:test";
import { build } from "esbuild";
import { entryPointsOf } from "../../www/build/entry_points.mjs";
import { makeProject, OLDEST_TSC, tarball, tool } from "../support/project.mjs";

const namesOf = (library) => entryPointsOf(library).map(([name]) => name);
const exportAll = (names) => names.map((name, at) => `export * as entry${at} from "${name}";`).join("\n");

/** What each entry point exports to a running program. */
const EXPORTS = {
  "@conclave/approvals": [
    "approvals",
    "findApproval",
    "listApprovals",
    "requestApproval",
    "startApprovals",
    "submitApproval",
    "verifyApproval",
    "withdrawApproval",
  ],
  "@conclave/approvals/cloudflare": ["ApprovalAgent", "routeApprovals"],
  "@conclave/approvals/react": ["ApprovalCard", "useApprovals"],
  "@conclave/approvals/service-worker": ["handlePush"],
  "@conclave/approvals/verify": [
    "EXIT_BY_VERDICT",
    "checkFile",
    "exitStatusOf",
    "isReceipt",
    "reportText",
    "verifyApproval",
  ],
};

/** Bundles a program of `project`, and returns the names that it exports. Fails if an import is missing. */
async function exportsOf(project, contents) {
  const { metafile } = await build({
    stdin: { contents, resolveDir: project.path },
    bundle: true,
    format: "esm",
    external: ["react", "cloudflare:workers", "*.wasm"],
    metafile: true,
    write: false,
    logLevel: "silent",
  });
  return Object.values(metafile.outputs)[0].exports.sort();
}

function compile(project, source, options, tsc = tool("tsc")) {
  project.write("program.ts", source);
  const common = { strict: true, exactOptionalPropertyTypes: true, noEmit: true, target: "es2022", types: [] };
  project.write("tsconfig.json", JSON.stringify({ files: ["program.ts"], compilerOptions: { ...common, ...options } }));
  return spawnSync(tsc, ["--project", "."], { cwd: project.path, encoding: "utf8" });
}

describe("a project with both packages", () => {
  const project = makeProject({}, { withNpm: true, withApprovals: true });
  after(() => project.remove());

  test("each entry point exports its names", async () => {
    assert.deepEqual(namesOf("approvals"), Object.keys(EXPORTS));
    for (const [name, names] of Object.entries(EXPORTS))
      assert.deepEqual(await exportsOf(project, `export * from "${name}";`), names);
  });

  test("the archive has scripts with their types, and no tests or sources", () => {
    const folder = path.join(project.path, "node_modules/@conclave/approvals");
    assert.deepEqual(fs.readdirSync(folder), ["CHANGELOG.md", "LICENSE", "README.md", "dist", "package.json"]);
    const others = fs.globSync("dist/**/*.*", { cwd: folder }).filter((file) => !/\/\w+\.(js|d\.ts)$/.test(file));
    assert.deepEqual(others, []);
  });

  test("in Node it uses the app's own client, so its errors have the class that the app knows", () => {
    const script = `
      import { ConclaveError } from "@conclave/client";
      import { verifyApproval } from "@conclave/approvals/verify";
      await verifyApproval("{}", {}).catch((error) => console.log(error instanceof ConclaveError, error.code));`;
    const flags = ["--input-type=module", "--eval", script];
    const { stdout, stderr } = spawnSync(process.execPath, flags, { cwd: project.path, encoding: "utf8" });
    assert.equal(stdout, "true invalid-options\n", stderr);
  });

  test("its types resolve in every kind of ESM project", () => {
    const flags = [tarball("@conclave/approvals"), "--profile", "esm-only", "--no-emoji", "--no-color"];
    const { stdout, stderr, status } = spawnSync(tool("attw"), flags, { encoding: "utf8" });
    assert.equal(status, 0, stdout + stderr);
  });

  for (const [age, tsc, resolution] of [
    ["current", tool("tsc"), { module: "nodenext" }],
    ["oldest", OLDEST_TSC, { module: "esnext", moduleResolution: "node10", skipDefaultLibCheck: true }],
  ]) {
    test(`its types fit the client's endpoint, and refuse a wrong request (${age} compiler)`, () => {
      // The other two need the types of React and of Cloudflare. The starter's tests have those.
      const plain = namesOf("approvals").filter((name) => !/cloudflare|react/.test(name));
      const program = `${exportAll(plain)}
        import { requestApproval } from "@conclave/approvals";
        import { Endpoint } from "@conclave/client";
        const endpoint = await Endpoint.open({ url: "https://conclave.example", name: "shop" });
        const { outcome } = await requestApproval(endpoint, "user:ann", { key: "7", text: "Pay?" });
        console.log(outcome === "approved");
        // @ts-expect-error
        await requestApproval(endpoint, "ann", { key: "7", text: "Pay?" });`;
      const { status, stdout } = compile(project, program, { lib: ["es2022", "dom"], ...resolution }, tsc);
      assert.equal(status, 0, stdout);
    });
  }
});

describe("a project with only the client", () => {
  const project = makeProject();
  after(() => project.remove());

  test("it cannot import the approvals", async () => {
    await assert.rejects(exportsOf(project, 'export * from "@conclave/approvals";'), /Could not resolve/);
  });

  test("it bundles every entry point of the client", async () => {
    const names = namesOf("client");
    assert.equal((await exportsOf(project, exportAll(names))).length, names.length);
  });
});
