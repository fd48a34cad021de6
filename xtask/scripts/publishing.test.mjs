// Tests the CI and release setup: the GitHub workflows, the npm packages and the install commands in the guides.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { archiveName } from "../../apps/cli/init/release_folder.mjs";
import { createTempFolder } from "../../apps/cli/shared/files.mjs";
import { setRepositoryField, parseRepositoryUrl } from "../../apps/cli/tools/repository_url.mjs";
import { withLocalArchives } from "../../tests/support/local_archives.mjs";
import { ROOT, allFiles, readFile } from "./checkout.mjs";

/** @param {string} file @param {string} text */
function write(file, text) {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, text, { mode: 0o755 });
}

test("the workflows pin every action by its commit, and every image by its digest", () => {
  const workflows = allFiles(".github/workflows").map(readFile).join("");
  const used = workflows.match(/(?<=\b(uses|image|container): )[^.&*\s]\S+/g) ?? assert.fail("nothing is used");
  for (const name of used) assert.match(name, /@([\da-f]{40}|sha256:[\da-f]{64})$/);
});

test("the publish job downloads the build by artifact id and rejects modified or added files", () => {
  const jobs = readFile(".github/workflows/release.yml").split(/^ {2}\w+:$/m);
  const [job, ...others] = jobs.filter((job) => job.includes("id-token: write"));
  assert.deepEqual(others, []);
  const [, record] = /run: (echo "digest=.+)/.exec(jobs.join("")) ?? [];
  const scratch = createTempFolder();
  assert.match(job, /artifact-ids: \$\{\{ needs\.build\.outputs\.artifact-id }}/);
  const [, compare] = /needs\.build\.outputs\.digest }}\n +run: (.+)/.exec(job) ?? [];
  for (const file of [undefined, "built.tgz", "added.tgz"]) {
    const cwd = fs.mkdtempSync(`${scratch}/`);
    const output = `${cwd}.output`;
    write(`${cwd}/built.tgz`, "built");
    execFileSync("sh", ["-ec", record], { cwd, env: { ...process.env, GITHUB_OUTPUT: output } });
    const env = { ...process.env, DIGEST: fs.readFileSync(output, "utf8").trim().replace("digest=", "") };
    if (file) write(`${cwd}/${file}`, "forged");
    assert.equal(spawnSync("bash", ["-ec", compare], { cwd, env }).status, file ? 1 : 0, `changed: ${file}`);
  }
});

/**
 * Runs the release workflow's "Publish" step on two archives, with a fake npm that prints what it would publish.
 * @param {(archive: Buffer) => Buffer | string} [published] Given this build's gateway archive, returns the gateway
 *   archive that is already on npm.
 */
function publish(published) {
  const cwd = createTempFolder();
  for (const name of ["conclave", "conclave-gateway"]) {
    write(`${cwd}/package/package.json`, JSON.stringify({ name }));
    execFileSync("tar", ["-czf", `${name}-1.2.3.tgz`, "package"], { cwd });
  }
  const gateway = published?.(fs.readFileSync(`${cwd}/conclave-gateway-1.2.3.tgz`));
  if (gateway) write(`${cwd}/conclave-gateway@1.2.3`, createHash("sha1").update(gateway).digest("hex"));
  write(`${cwd}/bin/npm`, '#!/bin/sh\nif [ "$1" = view ]; then cat "$2"; else echo "$1 $2"; fi\n');
  const [, script] = /name: Publish\n +run: \|\n(.+)/s.exec(readFile(".github/workflows/release.yml")) ?? [];
  const env = { PATH: `${cwd}/bin:${process.env.PATH}`, GITHUB_REF_NAME: "v1.2.3" };
  const { status, stdout } = spawnSync("bash", ["-ec", script], { cwd, env, encoding: "utf8" });
  return { status, archives: stdout.match(/(?<=^publish ).*/gm) ?? [] };
}

test("a release publishes the gateway before the CLI, and a retry skips what is already published", () => {
  const archives = ["./conclave-gateway-1.2.3.tgz", "./conclave-1.2.3.tgz"];
  assert.deepEqual(publish(), { status: 0, archives });
  assert.deepEqual(
    publish((archive) => archive),
    { status: 0, archives: archives.slice(1) },
  );
});

test("a release fails if npm already has the same version from a different build", () => {
  assert.deepEqual(
    publish(() => "another build"),
    { status: 1, archives: [] },
  );
});

test("setRepositoryField() adds the repository URL to a package archive and keeps its files", () => {
  const cwd = createTempFolder();
  const files = ["package/package.json", "package/verify/node_modules/a.js"];
  for (const file of files) write(path.join(cwd, file), '{"name":"a"}');
  /** @param {string[]} options */
  const tar = (...options) => execFileSync("tar", options, { cwd, encoding: "utf8" });
  tar("-czf", "a.tgz", ...files);
  const address = parseRepositoryUrl('workspace.package.repository = "https://code.example/a"');
  setRepositoryField(path.join(cwd, "a.tgz"), address, "apps/a");
  assert.deepEqual(tar("-tzf", "a.tgz").trim().split("\n"), files);
  assert.deepEqual(JSON.parse(tar("-xzOf", "a.tgz", files[0])), {
    name: "a",
    repository: { type: "git", url: "git+https://code.example/a.git", directory: "apps/a" },
  });
});

/**
 * Runs `pack.mjs --for-npm` in a folder that contains only Cargo.toml and SECURITY.md, and returns its stderr. Even if
 * neither file has a placeholder, packing fails as soon as it needs another file.
 * @param {{ repository?: string, contact?: string }} values
 */
function packingError({ repository = "https://code.example/a", contact = "security@example.org" }) {
  const cwd = createTempFolder();
  write(`${cwd}/Cargo.toml`, `workspace.package.repository = "${repository}"`);
  write(`${cwd}/SECURITY.md`, `**Security contact: ${contact}**`);
  const command = [path.join(ROOT, "apps/cli/tools/pack.mjs"), "packages", "--for-npm"];
  return spawnSync(process.execPath, command, { cwd, encoding: "utf8" }).stderr;
}

test("packing for npm fails while the repository URL or security contact is a placeholder", () => {
  assert.match(packingError({ repository: "https://example.invalid/a" }), /Error: fill in .* Cargo\.toml/);
  assert.match(packingError({ contact: "TO FILL IN before the first release." }), /Error: fill in .* SECURITY\.md/);
  assert.match(packingError({}), /ENOENT.*package\.json/);
});

test("withLocalArchives() rewrites npm package names in the guides' install commands to local paths", () => {
  for (const guide of ["docs/quick-start.md", "docs/vite.md", "docs/own-worker.md", "docs/agents.md"]) {
    const local = withLocalArchives(readFile(guide));
    for (const suffix of ["", "@latest"]) {
      let published = local;
      for (const name of ["conclave", "@conclave/client", "@conclave/agent"])
        published = published.replaceAll(`./packages/${archiveName(name)}`, name + suffix);
      assert.notEqual(published, local, `${guide} installs nothing`);
      assert.equal(withLocalArchives(published), local, guide);
    }
  }
});

test("withLocalArchives() leaves unrelated packages and `npx conclave` commands unchanged", () => {
  const script = "npm install conclave-theme my-conclave && echo conclave\nnpx conclave dev";
  assert.equal(withLocalArchives(script), script);
});
