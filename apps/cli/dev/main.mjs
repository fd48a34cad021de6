// `conclave dev`: serves the packaged Worker on workerd, behind the gateway if that is installed.

import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import { parseEnv } from "node:util";
import { assignments, defineCommand, wholeNumber } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";
import { privateFolder, scratchFolder } from "../shared/files.mjs";
import { APP, workerConfig } from "../shared/package.mjs";
import { keepSecrets, newSecret, secretsFile } from "../shared/secrets.mjs";
import { table } from "../shared/terminal.mjs";
import { Children } from "./children.mjs";
import { GATEWAY_PACKAGE, HOST, findGateway, isServing, startGateway, startWorkerd } from "./runtime.mjs";
import { State } from "./state.mjs";

const VARIABLES_FILE = ".dev.vars";

export const main = defineCommand(
  {
    about: "Serves the backend, the site and the folder `app` on this machine.",
    options: {
      port: {
        type: "string",
        usage: "--port N",
        help: `The port on ${HOST}; 0 picks a free one [default: $CONCLAVE_PORT, or 8787]`,
      },
      state: { type: "string", usage: "--state DIR", help: "Where the data is kept [default: .conclave/state]" },
      fresh: { type: "boolean", usage: "--fresh", help: "Start with no data, and keep none" },
      var: {
        type: "string",
        multiple: true,
        usage: "--var NAME=VALUE",
        help: `Set a variable of the backend, over those in ${VARIABLES_FILE}. Repeatable`,
      },
      direct: { type: "boolean", usage: "--direct", help: "Do not start the gateway, which adds native gRPC" },
    },
    details: `Prints one line on standard output, \`ready http://${HOST}:PORT\`, when it can serve. Ctrl-C stops it.`,
  },
  async (options) => {
    if (options.fresh && options.state) throw new UsageFailure("use either --fresh or --state");
    const port = wholeNumber("--port", options.port ?? process.env.CONCLAVE_PORT ?? "8787", 65_535, 0);
    const own = {
      ...(fs.existsSync(VARIABLES_FILE) && parseEnv(fs.readFileSync(VARIABLES_FILE, "utf8"))),
      ...assignments(options.var),
    };
    const { vars } = workerConfig();
    await checkPort(port);

    await Children.supervise(async (children) => {
      const state = new State(options.fresh ? scratchFolder() : (options.state ?? privateFolder("state")));
      const variables = {
        ...vars,
        CONCLAVE_IDENTIFIER: state.identifier(own.CONCLAVE_IDENTIFIER) ?? vars.CONCLAVE_IDENTIFIER,
        CONCLAVE_REQUEST_LOGGER: "false",
        CONCLAVE_OPERATOR_TOKEN: newSecret(),
        ...own,
      };
      const gateway = options.direct ? undefined : findGateway();
      const inner = await startWorkerd(children, state, variables, gateway ? 0 : port);
      const origin = gateway ? await startGateway(children, gateway, inner, port) : inner;
      if (!(await isServing(origin))) {
        const problem = "the backend started but does not serve; its log above gives the reason";
        // Damaged storage and an interrupted restore can only be repaired while the Worker runs.
        if (!own.CONCLAVE_OPERATOR_TOKEN)
          throw new Failure(`${problem}\nTo keep it running for a restore, set CONCLAVE_OPERATOR_TOKEN with --var.`);
        console.error(`warning: ${problem}`);
      }
      shareToken(origin, variables.CONCLAVE_OPERATOR_TOKEN);

      const rows = [
        ...(fs.existsSync(APP) ? [["", "Your app", `${origin}/${APP}/`]] : []),
        ["", "Demo and docs", `${origin}/`],
        ["", "Check a history", `${origin}/verify/`],
        [
          "",
          "Native gRPC",
          gateway ? "on the same port" : `off${options.direct ? "" : `; it needs the package ${GATEWAY_PACKAGE}`}`,
        ],
        ["", "Data", options.fresh ? "removed at the end" : `kept in ${state.folder}`],
      ];
      console.error(`\n${table(rows, 3)}\n\nPress Ctrl-C to stop.`);
      console.log(`ready ${origin}`);
    });
  },
);

/** Lets `conclave operate` find the token while this process runs. */
function shareToken(/** @type {string} */ origin, /** @type {string} */ token) {
  // A Worker's name has no dot, so this never replaces a deployment's secrets.
  const name = `dev.${new URL(origin).port}`;
  keepSecrets(name, { origins: [origin], secrets: { CONCLAVE_OPERATOR_TOKEN: token } });
  process.once("exit", () => fs.rmSync(secretsFile(name), { force: true }));
}

/** workerd reports a port in use with a stack trace, so try the port first. */
async function checkPort(/** @type {number} */ port) {
  const server = net.createServer((socket) => socket.destroy()).listen(port, HOST);
  await once(server, "listening").catch(({ code }) => {
    const problem =
      code === "EADDRINUSE" ? "is in use: stop the program that uses it, or" : `cannot be opened (${code}):`;
    throw new Failure(`port ${port} ${problem} choose another with --port (0 picks a free one)`);
  });
  await once(server.close(), "close");
}
