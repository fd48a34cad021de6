// Installs a new app's packages, and shows progress because that can take minutes.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { Failure } from "../shared/failure.mjs";
import { endProgress, showProgress } from "../shared/terminal.mjs";

/** The package manager that launched this command, for example through `bunx` or `pnpm dlx`. Defaults to npm. */
export const MANAGER = /^(bun|pnpm)\//.exec(process.env.npm_config_user_agent ?? "")?.[1] ?? "npm";

/** Installs the packages of the app in `folder`. Bun and pnpm show their own progress. */
export async function install(/** @type {string} */ folder) {
  console.error(`Installing packages in ${folder}. This can take a few minutes if they are not cached.`);
  const flags = MANAGER === "npm" ? "--no-audit --no-fund --no-color --loglevel=http" : "";
  // On Windows, npm is a script that only a shell can start.
  const child = spawn(`${MANAGER} install ${flags}`, {
    cwd: folder,
    shell: true,
    stdio: ["ignore", 2, MANAGER === "npm" ? "pipe" : 2],
  });
  const [[status]] = await Promise.all([once(child, "close"), child.stderr && showNpmProgress(child.stderr)]);
  if (status !== 0)
    throw new Failure(
      `created the app in ${folder}, but failed to install its packages; run \`${MANAGER} install\` there`,
    );
}

/** Shows the number of downloads in npm's log as a progress line, and forwards npm's errors. */
async function showNpmProgress(/** @type {NodeJS.ReadableStream} */ input) {
  const start = performance.now();
  let downloads = 0;
  const seconds = () => Math.round((performance.now() - start) / 1000);
  const show = () => showProgress(`${downloads} ${downloads === 1 ? "download" : "downloads"}, ${seconds()} s`);
  const timer = setInterval(show, 500);
  for await (const line of createInterface({ input })) {
    if (line.startsWith("npm http ")) downloads += 1;
    else if (!/^npm (warn|notice)\b/i.test(line)) {
      endProgress();
      console.error(line);
    }
  }
  clearInterval(timer);
  endProgress();
}
