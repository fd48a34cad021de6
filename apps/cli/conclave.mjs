#!/usr/bin/env node
// The `conclave` command. It loads only the subcommand that it runs.

const SUBCOMMANDS = new Map([
  ["init", { summary: "Create a chat app in a new folder", module: "./init/main.mjs" }],
  ["dev", { summary: "Serve the backend, the site and your app on this machine", module: "./dev/main.mjs" }],
  ["deploy", { summary: "Check your Worker and deploy it to your Cloudflare account", module: "./deploy/main.mjs" }],
  ["check", { summary: "Test a running deployment and diagnose failures", module: "./check/main.mjs" }],
  [
    "bundle",
    { summary: "Package what `dev` serves into a folder for your own Linux server", module: "./bundle/main.mjs" },
  ],
  ["operate", { summary: "Inspect, repair, back up and restore a running deployment", module: "./operate/main.mjs" }],
  // `verify` exits with 1 for an invalid file, so its own failures need a different status.
  ["verify", { summary: "Verify an exported history offline", module: "./verify/main.mjs", failureStatus: 7 }],
]);

const HELP = `Certified conversations, in which the members sign and store every post.

Usage: conclave COMMAND [OPTIONS]

Commands:
${[...SUBCOMMANDS].map(([name, { summary }]) => `  ${name.padEnd(9)}${summary}`).join("\n")}

Get started with \`conclave init my-app\`.
Run \`conclave COMMAND --help\` for help with a command, or \`conclave --version\` to print the version.`;

process.exitCode = await run(process.argv.slice(2));

async function run(/** @type {string[]} */ [name, ...args]) {
  const subcommand = SUBCOMMANDS.get(name);
  const failureStatus = subcommand?.failureStatus ?? 1;
  // Detect an outdated Node by its lack of `getBuiltinModule`, which the client needs. This file has no static imports,
  // so that old versions get as far as this check.
  if (typeof process.getBuiltinModule !== "function") {
    console.error(`error: Node ${process.versions.node} is too old; install a current version from https://nodejs.org`);
    return failureStatus;
  }
  const { escapeControls } = await import("./shared/escape.mjs");
  // Node itself would print the error unescaped, and exit with 1.
  process.on("uncaughtException", (error) => {
    console.error(escapeControls(process.getBuiltinModule("node:util").inspect(error)));
    process.exit(failureStatus);
  });
  if (subcommand) {
    // Only the assembled package has `dist`, and only the repository has `tools`.
    if (process.getBuiltinModule("node:fs").existsSync(new URL("dist", import.meta.url)))
      return (await import(subcommand.module)).main(`conclave ${name}`, args, failureStatus);
    // npm installs a git URL by copying the repository into a `node_modules` folder.
    if (new URL("../../..", import.meta.url).pathname.endsWith("/node_modules/"))
      return (await import("./tools/run_from_git.mjs")).runFromGit(name, args, failureStatus);
    return (await import("./tools/run_in_checkout.mjs")).runInCheckout(name, subcommand.module, args, failureStatus);
  }
  if (["--version", "-v", "-V"].includes(name)) {
    console.log((await import("./shared/package_contents.mjs")).manifest.version);
    return 0;
  }
  if (["--help", "-h", "help"].includes(name)) {
    console.log(HELP);
    return 0;
  }
  console.error(
    name === undefined ? HELP : `error: unknown command ${escapeControls(JSON.stringify(name))}\n\n${HELP}`,
  );
  return 2;
}
