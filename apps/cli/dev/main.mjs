// `conclave dev`: serves the packaged Worker on workerd, behind the gateway if that is installed.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { parseAssignments, defineCommand, parseWholeNumber } from "../shared/command_line.mjs";
import { UsageFailure } from "../shared/failure.mjs";
import { copy, createPrivateFolder, createTempFolder } from "../shared/files.mjs";
import { APP, distPath, workerConfig } from "../shared/package_contents.mjs";
import { GATEWAY_PACKAGE, HOST, findGateway } from "../shared/native_binaries.mjs";
import { saveSecrets, newSecret, secretsFile } from "../shared/secrets.mjs";
import { formatTable } from "../shared/terminal.mjs";
import { isOn, VARIABLES_FILE, readVariablesFile } from "../shared/variables.mjs";
import { ListenHost } from "./listen_host.mjs";
import { Server } from "./server.mjs";

export const main = defineCommand(
  {
    about: "Serves the backend, the site and the `app` folder on this machine.",
    options: {
      host: {
        type: "string",
        usage: "--host ADDRESS",
        help: `Address to listen on; use 0.0.0.0 in a container [default: ${HOST}]`,
      },
      port: {
        type: "string",
        usage: "--port N",
        help: "Port to listen on; 0 picks a free one [default: $CONCLAVE_PORT, or 8787]",
      },
      state: { type: "string", usage: "--state DIR", help: "Folder to store data in [default: .conclave/state]" },
      fresh: { type: "boolean", usage: "--fresh", help: "Start with empty storage, and discard it on exit" },
      var: {
        type: "string",
        multiple: true,
        usage: "--var NAME=VALUE",
        help: `Set a backend variable, overriding ${VARIABLES_FILE}. Can be repeated`,
      },
      "no-gateway": {
        type: "boolean",
        usage: "--no-gateway",
        help: "Run without the gateway, which provides native gRPC",
      },
    },
    details: `Prints a single line to standard output, \`ready http://${HOST}:PORT\`, once it is serving. Press Ctrl-C to stop.`,
  },
  async (options) => {
    if (options.fresh && options.state) throw new UsageFailure("--fresh and --state cannot be used together");
    const port = parseWholeNumber("--port", options.port ?? process.env.CONCLAVE_PORT ?? "8787", 65_535, 0);
    const host = ListenHost.parse(options.host ?? HOST);
    const own = { ...readVariablesFile(), ...parseAssignments(options.var) };
    const config = workerConfig();
    const state = options.fresh ? createTempFolder() : (options.state ?? createPrivateFolder("state"));
    const gateway = options["no-gateway"] ? undefined : findGateway();

    await Server.run({ host, port, state, gateway }, async (server) => {
      const identifier = server.state.loadOrInitDeploymentId(
        own.CONCLAVE_IDENTIFIER ?? `local-${randomBytes(6).toString("hex")}`,
      );
      const variables = {
        ...(identifier && { CONCLAVE_IDENTIFIER: identifier }),
        CONCLAVE_OPERATOR_TOKEN: newSecret(),
        ...host.remoteAccessVariables(own),
        ...own,
      };
      const keepsRunning = Boolean(own.CONCLAVE_OPERATOR_TOKEN);
      const origin = await server.start({ config, site: createSiteFolder(), variables }, { keepsRunning });
      saveOperatorToken(origin, variables.CONCLAVE_OPERATOR_TOKEN);

      const rows = [
        ...(fs.existsSync(APP) ? [["", "Your app", `${origin}/${APP}/`]] : []),
        ["", "Demo and docs", `${origin}/`],
        ["", "Verify an export", `${origin}/verify/`],
        [
          "",
          "Native gRPC",
          gateway
            ? "on the same port"
            : `off${options["no-gateway"] ? "" : `; install ${GATEWAY_PACKAGE} to enable it`}`,
        ],
        ["", "Data", options.fresh ? "discarded on exit" : `stored in ${state}`],
      ];
      if (!host.isLocal && !isOn(own.CONCLAVE_AUTH_ENABLED))
        console.error(`warning: any machine that can reach ${host.address} can use this backend without a credential`);
      console.error(`\n${formatTable(rows, 3)}\n\nPress Ctrl-C to stop.`);
      console.log(`ready ${origin}`);
    });
  },
);

/** Saves the operator token where `conclave operate` can find it, until this process exits. */
function saveOperatorToken(/** @type {string} */ origin, /** @type {string} */ token) {
  // Worker names cannot contain a dot, so this never overwrites a real deployment's secrets.
  const name = `dev.${new URL(origin).port}`;
  saveSecrets(name, { origins: [origin], secrets: { CONCLAVE_OPERATOR_TOKEN: token } });
  process.once("exit", () => fs.rmSync(secretsFile(name), { force: true }));
}

/** Creates a temporary folder containing the packaged site and the user's app, and returns its path. */
function createSiteFolder() {
  const site = createTempFolder();
  copy(distPath("site"), site);
  // Link the app instead of copying it, so that a reload shows the user's latest edits. On Windows, a junction is the
  // only kind of link that needs no special privileges.
  if (fs.existsSync(APP)) fs.symlinkSync(path.resolve(APP), path.join(site, APP), "junction");
  return site;
}
