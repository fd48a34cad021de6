// The guides install from a git URL or a `packages` folder until the first release, and from npm afterwards
// (docs/releases.md). Tests must install this build in every case, because a git URL would start another release build,
// and npm has either an earlier release or no release at all.

import { archiveName } from "../../apps/cli/init/release_folder.mjs";

/** Matches `init` from npm or a git URL. It is the only subcommand that runs outside an app. */
const INIT = /\bnpx (?:--yes |-y )?(?:conclave(?:@\S+)?|git\+file:\S+) init\b/g;

const INSTALL = /\bnpm (?:install|i) [^&;|#`\n]+/g;

/** Matches an argument that names one of our packages on npm, with an optional version or tag. */
const PACKAGE = /(?<= )(conclave|@conclave\/[\w-]+)(?:@\S+)?(?= |$)/g;

const archivePath = (/** @type {string} */ name) => `./packages/${archiveName(name)}`;

/**
 * Rewrites the commands that would download or build our packages so that they use the archives in `./packages`.
 * @param {string} script
 */
export function withLocalArchives(script) {
  return script
    .replace(INIT, `npx --yes ${archivePath("conclave")} init`)
    .replace(INSTALL, (command) => command.replace(PACKAGE, (_, name) => archivePath(name)));
}
