// Runs the baseline object on the same runtime and disk as the deployment it is compared with.

import { spawn } from "node:child_process";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { encodePost } from "../../support/counting/http.mjs";
import { temporaryFolder } from "../../support/deployment.mjs";
import { listeningPort } from "./listening_port.mjs";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const workerd = path.join(root, "node_modules/workerd/bin/workerd");
const config = path.join(root, "tests/bench/baseline/baseline.capnp");

/**
 * Starts workerd with the baseline Workers and waits until it is listening. `socket` selects the baseline: "http" for
 * baseline.js, or "relay" for relay.js.
 */
export async function startBaseline(socket = "http") {
  const state = temporaryFolder();
  const flags = [
    "serve",
    config,
    `--directory-path=state=${state.path}`,
    "--socket-addr=http=127.0.0.1:0",
    "--socket-addr=relay=127.0.0.1:0",
    "--control-fd=3",
  ];
  const runtime = spawn(workerd, flags, { stdio: ["ignore", "inherit", "inherit", "pipe"] });
  const ended = new Promise((resolve) => runtime.once("exit", resolve));
  const port = await listeningPort(runtime, socket);
  return {
    port,
    pid: runtime.pid,
    request: (name, method, body = Buffer.alloc(0)) => encodePost(`/${name}/${method}`, {}, body),
    async stop() {
      runtime.kill("SIGKILL");
      await ended;
      state.remove();
    },
  };
}
