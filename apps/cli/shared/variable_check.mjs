// Lets the packaged Worker judge a deployment's variables, on the local workerd. Only the Worker knows their rules.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { Failure, exchange, messageOf } from "./failure.mjs";
import { scratchFolder } from "./files.mjs";
import { workerConfig } from "./package.mjs";
import { HOST, findWorkerd } from "./programs.mjs";
import { writeRuntime } from "./runtime_config.mjs";

/** How long the Worker may take to start and answer, in milliseconds. */
const DEADLINE_MS = 30_000;

/** The line that `edge/src/environment.rs` logs for an invalid variable. */
const COMPLAINT = /nothing is served until this variable is fixed: ((CONCLAVE_.*?): .*)/;

/**
 * Fails if the Worker rejects one of these variables. Any other problem is only a warning, because a secret may solve it.
 * `mayHaveSecretKeys` is false if the caller knows that no secret contains a key for credentials.
 */
export async function checkVariables(/** @type {Record<string, unknown>} */ variables, mayHaveSecretKeys = true) {
  const log = await logOfFirstRequest({ ...(mayHaveSecretKeys && standIns(variables)), ...variables }).catch(
    (error) => {
      console.error(`warning: the variables are not checked: ${messageOf(error)}`);
      return "";
    },
  );
  const [, complaint, name] = COMPLAINT.exec(log) ?? [];
  if (name in variables) throw new Failure(`the backend would refuse every call: ${complaint}`);
  if (complaint)
    console.error(`warning: unless a secret sets this variable, the backend will refuse every call: ${complaint}`);
}

/** Credentials and a Registry policy with a claim need keys, which may be secrets. The URL of a key set satisfies both. */
function standIns(/** @type {Record<string, unknown>} */ variables) {
  const lacksKeys = "CONCLAVE_AUTH_ENABLED" in variables && !("CONCLAVE_AUTH_KEYS" in variables);
  return lacksKeys ? { CONCLAVE_AUTH_JWKS_URL: "https://keys.invalid/" } : {};
}

async function logOfFirstRequest(/** @type {Record<string, unknown>} */ variables) {
  const config = writeRuntime(scratchFolder(), workerConfig(), {
    variables,
    site: scratchFolder(),
    state: scratchFolder(),
  });
  const workerd = spawn(findWorkerd(), ["serve", config, `--socket-addr=http=${HOST}:0`, "--control-fd=3"], {
    stdio: ["ignore", "ignore", "pipe", "pipe"],
    signal: AbortSignal.timeout(DEADLINE_MS),
    killSignal: "SIGKILL",
  });
  const [, , errors, control] = /** @type {import("node:stream").Readable[]} */ (workerd.stdio);
  const request = async () => {
    for await (const line of createInterface({ input: control })) {
      // For this path, the Worker reads its variables, but calls no object, key set or chain.
      return exchange(new Request(`http://${HOST}:${JSON.parse(line).port}/metrics`));
    }
    throw new Error("the runtime, workerd, did not start");
  };
  const [log] = await Promise.all([
    text(errors),
    request().finally(() => workerd.kill("SIGKILL")),
    once(workerd, "close"),
  ]);
  return log;
}
