// Runs `npx git+URL init`, which builds the release of that commit and then creates the app from it.
//
// The build is not a lifecycle script, because npm would hide its output, and would also run it for `npm install` in a
// clone. This file must load without any dependencies.

import { spawnSync } from "node:child_process";
import { defineInit } from "../init/command.mjs";
import { installedFrom } from "../init/release_folder.mjs";
import { EXIT } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";
import { BuildCache } from "./build_cache.mjs";
import { checkoutPath } from "./checkout_path.mjs";
import { parseGitSource } from "./git_source.mjs";
import { checkRust } from "./rust_version.mjs";

/**
 * Runs the subcommand `name` in a copy of the repository that npm has installed, and resolves with its exit code.
 * @param {string} name @param {string[]} args @param {number} failureStatus
 */
export async function runFromGit(name, args, failureStatus) {
  if (name !== "init") {
    console.error(`error: only \`init\` runs from a git URL; create an app, and run \`npx conclave ${name}\` in it`);
    return EXIT.usage;
  }
  const main = defineInit(async ({ from }) => {
    if (from !== undefined)
      throw new UsageFailure("a git URL builds its own release; omit --from, or run that folder's conclave archive");
    const source = parseGitSource(installedFrom(checkoutPath()));
    if (source === undefined)
      throw new Failure("cannot tell which commit was installed; run `npx git+URL init` with the repository's URL");
    const cache = await BuildCache.open();
    if (!cache.hasRelease(source.commit)) {
      checkRust();
      console.error(`Building Conclave in ${cache.checkout}. This takes several minutes; later runs reuse the build.`);
      await cache.buildRelease(source.urls, source.commit);
    }
    console.error(`Using the packages in ${cache.packages}.`);
    const { status } = spawnSync(process.execPath, [cache.command, "init", ...args], { stdio: "inherit" });
    return status ?? failureStatus;
  });
  return main("conclave init", args, failureStatus);
}
