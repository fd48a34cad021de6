// Runs the local server on a checkout's build. `cargo xtask dev` and the tests run this script from the repository
// root:
//
//   node apps/cli/tools/serve.mjs --port N --worker FOLDER [--gateway PROGRAM] [--state FOLDER] [--var NAME=VALUE]...
//
// Each line on standard input signals that a build has finished. Before the first line, the script only checks the port
// and locks the state folder. Closing standard input stops the server, so that it never outlives its parent process.

/** @import { Backend } from "../dev/workerd_supervisor.mjs" */
import path from "node:path";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { Server } from "../dev/server.mjs";
import { readVariablesFile } from "../shared/variables.mjs";
import { EXIT, parseAssignments, reportFailures } from "../shared/command_line.mjs";
import { errorMessage } from "../shared/failure.mjs";
import { createTempFolder } from "../shared/files.mjs";
import { readBuildId, v8FlagsFromEnv } from "../shared/runtime_config.mjs";
import { readWranglerFile } from "./wrangler_file.mjs";

const { values: options } = parseArgs({
  options: {
    port: { type: "string", default: "0" },
    worker: { type: "string", default: "target/worker" },
    gateway: { type: "string" },
    state: { type: "string" },
    var: { type: "string", multiple: true },
  },
});

process.exitCode = await reportFailures("cargo xtask dev", [], async () => {
  const variables = { ...readVariablesFile(), ...parseAssignments(options.var) };
  const place = { port: Number(options.port), state: options.state ?? createTempFolder(), gateway: options.gateway };
  await Server.run(place, (server) => serveEachBuild(server, variables)).finally(() => process.stdin.destroy());
  return EXIT.done;
});

/** @param {Server} server @param {Backend["variables"]} variables */
async function serveEachBuild(server, variables) {
  const builds = createInterface({ input: process.stdin })
    .on("close", () => server.stop())
    [Symbol.asyncIterator]();
  if ((await builds.next()).done) return;
  const first = readBackendConfig(variables);
  let served = buildFingerprint(first);
  const origin = await server.start(first, { keepsRunning: "CONCLAVE_OPERATOR_TOKEN" in variables });
  console.error(`objects keep their storage in ${server.state.objects}`);
  console.log(`ready ${origin}`);

  while (!(await builds.next()).done) {
    try {
      const backend = readBackendConfig(variables);
      const built = buildFingerprint(backend);
      if (built !== served) await server.loadBuild(backend);
      console.error(built === served ? "serving the new site; the worker is unchanged" : "serving the new build");
      served = built;
    } catch (error) {
      console.error(`error: the old build is still served: ${errorMessage(error)}`);
    }
  }
}

/** @returns {Backend} */
function readBackendConfig(/** @type {Backend["variables"]} */ variables) {
  const config = readWranglerFile();
  const main = path.resolve(options.worker, path.basename(config.main));
  const v8Flags = v8FlagsFromEnv();
  return { config: { ...config, main }, site: path.resolve(config.assets?.directory ?? ""), variables, v8Flags };
}

/**
 * Returns a fingerprint of the configuration and the Worker build, which changes whenever workerd must restart. A
 * rebuilt site does not need a restart.
 */
function buildFingerprint(/** @type {Backend} */ { config }) {
  return JSON.stringify([config, readBuildId(config.main)]);
}
