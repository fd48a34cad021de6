// `conclave init`: copies the app in `template/` to a new folder, and installs its packages.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { defineCommand } from "../shared/command_line.mjs";
import { Failure } from "../shared/failure.mjs";
import { copy, writeJson } from "../shared/files.mjs";
import { built, manifest } from "../shared/package.mjs";
import { archiveName, checkArchive, gatewaysIn, ownReleaseFolder } from "./release_folder.mjs";

/** The app's copy of an unpublished release. With it, the app installs on another machine too. */
const VENDOR = "vendor";

/** The guides put backups, agents' stores and an export into the app's folder. They contain private keys or messages. */
const IGNORED = [
  "node_modules/",
  ".conclave/",
  ".wrangler/",
  ".dev.vars",
  "/self-hosted/",
  "/backups/",
  "/*.db",
  "/*.db-*",
  "/*.db.lock",
  "/*.db.owner",
  "/history.jsonl",
];

/** The package manager that has started this command, as `bunx` and `pnpm dlx` do. */
const MANAGER = /^(bun|pnpm)\//.exec(process.env.npm_config_user_agent ?? "")?.[1] ?? "npm";

export const main = defineCommand(
  {
    about: "Creates a small chat app, and installs its packages.",
    argument: "FOLDER",
    options: {
      from: {
        type: "string",
        usage: "--from DIR",
        help: "Take the packages from this release folder [default: where this command came from]",
      },
      "no-install": { type: "boolean", usage: "--no-install", help: "Do not install the packages" },
    },
    details: "FOLDER must be new or empty.",
  },
  async (options, folder) => {
    // The repository's own copy is not marked private, and must not send npm to the registry for these names.
    built("runtime");
    if (fs.existsSync(path.resolve(folder)) && fs.readdirSync(path.resolve(folder)).some((name) => name !== ".git")) {
      throw new Failure(`${folder} is not empty; choose another name`);
    }
    writeApp(folder, options.from ?? (manifest.private ? ownReleaseFolder() : undefined));
    if (!options["no-install"]) install(folder);
    const steps = [
      `cd ${/\s/.test(folder) ? `"${folder}"` : folder}`,
      ...(options["no-install"] ? [`${MANAGER} install`] : []),
      `${MANAGER} run dev`,
    ];
    console.log(`\nYour app is ready. Start it with:\n\n  ${steps.join("\n  ")}\n`);
  },
);

/** Without a `release` folder, the app gets its packages from the registry. */
function writeApp(/** @type {string} */ folder, /** @type {string | undefined} */ release) {
  const gateways = release === undefined ? [] : gatewaysIn(release);
  if (release !== undefined) {
    const names = ["conclave", "@conclave/client", ...gateways];
    for (const name of names) checkArchive(release, name);
    for (const file of names.map(archiveName)) copy(path.join(release, file), path.join(folder, VENDOR, file));
  }
  const sources = (/** @type {string[]} */ ...names) =>
    Object.fromEntries(
      names.map((name) => [
        name,
        release === undefined ? `^${manifest.version}` : `file:${VENDOR}/${archiveName(name)}`,
      ]),
    );
  copy(new URL("template", import.meta.url), folder);
  // npm leaves a .gitignore out of a package, so the template cannot have one.
  fs.writeFileSync(path.join(folder, ".gitignore"), `${IGNORED.join("\n")}\n`);
  writeJson(path.join(folder, "package.json"), {
    private: true,
    type: "module",
    scripts: { dev: "conclave dev", deploy: "conclave deploy" },
    dependencies: sources("@conclave/client"),
    devDependencies: sources("conclave"),
    ...(gateways.length > 0 && { optionalDependencies: sources(...gateways) }),
  });
}

function install(/** @type {string} */ folder) {
  console.error(`Installing the packages in ${folder} …`);
  const flags = MANAGER === "npm" ? "--no-audit --no-fund --loglevel=error" : "";
  // On Windows, npm is a script that only a shell can start.
  const { status } = spawnSync(`${MANAGER} install ${flags}`, {
    cwd: folder,
    shell: true,
    stdio: ["ignore", 2, 2],
  });
  if (status !== 0)
    throw new Failure(`the app is in ${folder}, but its packages are not installed; run \`${MANAGER} install\` there`);
}
