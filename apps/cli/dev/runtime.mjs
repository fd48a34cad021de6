// Starts workerd and the gateway.

/** @import { Children } from "./children.mjs" */
/** @import { State } from "./state.mjs" */
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { Failure, exchange, messageOf } from "../shared/failure.mjs";
import { copy, scratchFolder } from "../shared/files.mjs";
import { APP, GATEWAY_PREFIX, GATEWAY_PROGRAM, built } from "../shared/package.mjs";
import { writeRuntime } from "../shared/runtime_config.mjs";

const require = createRequire(import.meta.url);

export const HOST = "127.0.0.1";
export const GATEWAY_PACKAGE = `${GATEWAY_PREFIX}${process.platform}-${process.arch}`;

/** The gRPC-Web frames of an empty health check, and of the answer SERVING. */
const CHECK = Buffer.of(0, 0, 0, 0, 0);
const SERVING = Buffer.of(0, 0, 0, 0, 2, 8, 1);

/**
 * Starts workerd and returns its origin. The variables travel in its environment, so no secret is written to a file.
 * @param {Children} children @param {State} state @param {NodeJS.ProcessEnv} variables @param {number} port
 */
export async function startWorkerd(children, state, variables, port) {
  const folder = scratchFolder();
  const site = path.join(folder, "site");
  const config = writeRuntime(folder, { secrets: Object.keys(variables), site, state: state.objects });
  copy(built("site"), site);
  // With a link, a reload shows the user's latest edit. On Windows, only a junction needs no special rights.
  if (fs.existsSync(APP)) fs.symlinkSync(path.resolve(APP), path.join(site, APP), "junction");

  const { pid, firstLine } = children.start(
    findWorkerd(),
    ["serve", config, `--socket-addr=http=${HOST}:${port}`, "--control-fd=3"],
    {
      reportsOn: 3,
      env: { ...process.env, ...variables },
      whenEnded: "the runtime, workerd, has ended",
    },
  );
  if (pid !== undefined) state.shareWith(pid);
  return `http://${HOST}:${JSON.parse(await firstLine).port}`;
}

/** @returns {string} workerd's program. */
export function findWorkerd() {
  try {
    return require("workerd").default;
  } catch (error) {
    throw new Failure(`the runtime, workerd, is not installed for this machine:\n${messageOf(error)}`);
  }
}

/** The gateway's program, if its optional package is installed. */
export function findGateway() {
  try {
    return require.resolve(`${GATEWAY_PACKAGE}/${GATEWAY_PROGRAM}`);
  } catch {
    return undefined;
  }
}

/**
 * Starts the gateway and returns its origin.
 * @param {Children} children @param {string} program @param {string} upstream @param {number} port
 */
export async function startGateway(children, program, upstream, port) {
  const { firstLine } = children.start(program, ["--listen", `${HOST}:${port}`, "--upstream", upstream], {
    reportsOn: 1,
    env: process.env,
    whenEnded: "the gateway has ended; --direct serves without it",
  });
  return (await firstLine).replace("ready ", "");
}

/** Whether the backend passes a health check. It does not with an invalid variable, for example. */
export async function isServing(/** @type {string} */ origin) {
  const headers = { "content-type": "application/grpc-web+proto" };
  const { body } = await exchange(
    new Request(`${origin}/grpc.health.v1.Health/Check`, { method: "POST", headers, body: CHECK }),
  );
  return body.subarray(0, SERVING.length).equals(SERVING);
}
