// Tests what the release folder contains, and where `conclave init` takes its packages from.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { after, describe, test } from "node:test";
import { GATEWAY_PACKAGE } from "../../apps/cli/shared/native_binaries.mjs";
import { archiveName } from "../../apps/cli/init/release_folder.mjs";
import { OLDEST_NODE, root } from "../support/project.mjs";
import { RELEASE, UserMachine, waitForExit } from "../support/release.mjs";

const PACKAGES = ["conclave", "@conclave/agent", "@conclave/client", GATEWAY_PACKAGE];

describe("the release", () => {
  const user = new UserMachine();
  for (const name of PACKAGES) user.unpack(name);
  const manifestOf = (name) => JSON.parse(user.read(`node_modules/${name}/package.json`));
  after(() => user.stop());

  test("includes a checksum, README, licence and changelog for each package", () => {
    const sum = (file) =>
      `${createHash("sha256")
        .update(fs.readFileSync(path.join(RELEASE, file)))
        .digest("hex")}  ${file}\n`;
    assert.equal(
      fs.readFileSync(path.join(RELEASE, "SHA256SUMS"), "utf8"),
      PACKAGES.map(archiveName).sort().map(sum).join(""),
    );
    for (const name of PACKAGES) {
      assert.ok(user.read(`node_modules/${name}/CHANGELOG.md`).includes(`## ${manifestOf(name).version}`), name);
      assert.match(user.read(`node_modules/${name}/LICENSE`), /Apache/);
      assert.match(user.read(`node_modules/${name}/README.md`), /^# /);
    }
  });

  test("includes licence notices for the third-party code compiled or bundled into each package", () => {
    const client = [
      "The Rust standard library",
      "ed25519-dalek",
      "gloo-timers",
      "@bufbuild/protobuf",
      "@exodus/bytes",
      "bidi-js",
      "client-zip",
      "image-dimensions",
      "linkify-it",
      "uc.micro",
      "unzipit",
    ];
    const site = [...client, "@noble/ciphers", "@noble/curves", "@noble/hashes", "lunr", "minisearch", "typedoc"];
    for (const [folder, names] of Object.entries({
      conclave: [...site, "worker"],
      "conclave/dist/site": site,
      "@conclave/agent": client,
      "@conclave/client": client,
      [GATEWAY_PACKAGE]: ["The Rust standard library", "hyper", "ring"],
    })) {
      const notices = user.read(`node_modules/${folder}/THIRD_PARTY_NOTICES.txt`);
      for (const name of names) assert.match(notices, new RegExp(`^==> ${name}( |$)`, "m"), `${folder}: ${name}`);
      // The `subtle` crate is linked into every binary, and its licence requires this copyright line.
      assert.match(notices, /Copyright .* Isis Agora Lovecruft/, folder);
    }
  });

  test("includes the alert rules and dashboard at the path that docs/monitoring.md documents", () => {
    assert.deepEqual(fs.readdirSync(user.file("node_modules/conclave/monitoring")), ["alerts.yml", "dashboard.json"]);
  });

  // Bun fetches a tarball's dependencies from the npm registry even if the tarball bundles them.
  test("no package has a dependency that would make a package manager fetch another Conclave package", () => {
    for (const manifest of PACKAGES.map(manifestOf)) {
      const { dependencies, optionalDependencies, peerDependencies = {}, peerDependenciesMeta } = manifest;
      const peers = Object.keys(peerDependencies).filter((name) => !peerDependenciesMeta?.[name]?.optional);
      assert.deepEqual(
        [...Object.keys({ ...dependencies, ...optionalDependencies }), ...peers].filter((name) =>
          name.includes("conclave"),
        ),
        [],
      );
    }
  });

  test("shell commands in tests use the local archives instead of the packages on npm", async () => {
    const command = await waitForExit(user.shell("echo npx conclave@latest init app"));
    assert.equal(command.trim(), `npx --yes ./packages/${archiveName("conclave")} init app`);
  });

  test("a new app explicitly allows or denies every install script, as pnpm requires", async () => {
    const { packages } = JSON.parse(fs.readFileSync(path.join(root, "package-lock.json"), "utf8"));
    const lockOf = (name) => packages[`node_modules/${name}`] ?? {};
    const { dependencies, peerDependencies } = manifestOf("conclave");
    const installed = new Set(Object.keys({ ...dependencies, ...peerDependencies }));
    for (const name of installed) {
      for (const next in { ...lockOf(name).dependencies, ...lockOf(name).optionalDependencies }) installed.add(next);
    }
    await user.run(0, "init", "for-pnpm", "--from", RELEASE, "--no-install");
    for (const name of [...installed].filter((name) => lockOf(name).hasInstallScript)) {
      assert.match(user.read("for-pnpm/pnpm-workspace.yaml"), new RegExp(`^  ${name}: (true|false)$`, "m"));
    }
  });

  test("`conclave init` adds only the Conclave packages that the template needs", async () => {
    const names = ["@conclave/client", "conclave"];
    for (const template of ["chat", "plain"]) {
      await user.run(0, "init", template, "--template", template, "--from", RELEASE, "--no-install");
      const { dependencies } = JSON.parse(user.read(`${template}/package.json`));
      assert.deepEqual(
        Object.keys(dependencies).filter((name) => name.includes("conclave")),
        names,
      );
      const archives = [...names, GATEWAY_PACKAGE].map(archiveName);
      assert.deepEqual(fs.readdirSync(user.file(`${template}/vendor`)).sort(), archives.sort());
    }
  });

  test("the command-line tools print their version and help", async () => {
    const { version } = manifestOf("conclave");
    assert.equal(await user.run(0, "--version"), `${version}\n`);
    assert.ok(
      (await waitForExit(user.shell("node node_modules/@conclave/agent/dist/main.js --version"))).startsWith(version),
    );
    for (const name of ["init", "dev", "deploy", "check", "bundle", "operate", "verify"]) {
      assert.ok(
        (await waitForExit(user.start([name, "--help"], [OLDEST_NODE]))).includes(`Usage: conclave ${name}`),
        name,
      );
    }
    assert.match(await user.run(2, "serve"), /unknown command "serve"/);
  });

  test("`conclave init` fails if the folder is not empty, or if the release is corrupt or missing", async () => {
    user.write("mine/README.md", "mine");
    assert.match(await user.run(1, "init", "mine", "--from", RELEASE, "--no-install"), /not empty/);
    assert.deepEqual([fs.readdirSync(user.file("mine")), user.read("mine/README.md")], [["README.md"], "mine"]);
    assert.match(await user.run(2, "init", "new", "--no-install"), /not on npm.*--from/);
    fs.cpSync(RELEASE, user.file("damaged"), { recursive: true });
    fs.appendFileSync(user.file(`damaged/${archiveName("@conclave/client")}`), "x");
    assert.match(await user.run(1, "init", "new", "--from", "damaged", "--no-install"), /does not match its checksum/);
    assert.ok(!fs.existsSync(user.file("new")));
  });
});
