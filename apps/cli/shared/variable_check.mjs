// Validates a deployment's variables by running the packaged Worker on a local workerd, because only the Worker knows
// the validation rules.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { Failure, fetchWholeResponse, errorMessage } from "./failure.mjs";
import { createTempFolder } from "./files.mjs";
import { workerConfig } from "./package_contents.mjs";
import { HOST, findWorkerd } from "./native_binaries.mjs";
import { writeWorkerdFiles } from "./runtime_config.mjs";

/** The timeout for the Worker to start and respond, in milliseconds. */
const DEADLINE_MS = 30_000;

/** Matches the line that `edge/src/environment.rs` logs for an invalid variable. */
const INVALID_VARIABLE_LOG = /nothing is served until this variable is fixed: ((CONCLAVE_.*?): .*)/;

/**
 * Throws if the Worker rejects one of `variables`. If the Worker complains about a variable that is not among them,
 * only a warning is printed, because a secret may supply it. Pass `false` for `mayHaveSecretKeys` if no secret contains
 * a key for verifying credentials.
 */
export async function checkVariables(/** @type {Record<string, unknown>} */ variables, mayHaveSecretKeys = true) {
  const log = await captureFirstRequestLog({
    ...(mayHaveSecretKeys && placeholderVariables(variables)),
    ...variables,
  }).catch((error) => {
    console.error(`warning: could not check the variables: ${errorMessage(error)}`);
    return "";
  });
  const [, complaint, name] = INVALID_VARIABLE_LOG.exec(log) ?? [];
  if (name in variables) throw new Failure(`the backend would refuse every call: ${complaint}`);
  if (complaint)
    console.error(`warning: unless a secret sets this variable, the backend will refuse every call: ${complaint}`);
}

/**
 * Returns a placeholder JWKS URL if the keys for verifying credentials may be set as secrets, which the check cannot
 * see. The Worker needs such keys both for authentication and for a Registry policy based on a JWT claim, and a JWKS
 * URL satisfies both.
 */
function placeholderVariables(/** @type {Record<string, unknown>} */ variables) {
  const lacksKeys = "CONCLAVE_AUTH_ENABLED" in variables && !("CONCLAVE_AUTH_KEYS" in variables);
  return lacksKeys ? { CONCLAVE_AUTH_JWKS_URL: "https://keys.invalid/" } : {};
}

async function captureFirstRequestLog(/** @type {Record<string, unknown>} */ variables) {
  const config = writeWorkerdFiles(createTempFolder(), workerConfig(), {
    variables,
    site: createTempFolder(),
    state: createTempFolder(),
  });
  const workerd = spawn(findWorkerd(), ["serve", config, `--socket-addr=http=${HOST}:0`, "--control-fd=3"], {
    stdio: ["ignore", "ignore", "pipe", "pipe"],
    signal: AbortSignal.timeout(DEADLINE_MS),
    killSignal: "SIGKILL",
  });
  const [, , errors, control] = /** @type {import("node:stream").Readable[]} */ (workerd.stdio);
  const request = async () => {
    for await (const line of createInterface({ input: control })) {
      // For this path, the Worker validates its variables without contacting any Durable Object, JWKS server or
      // blockchain.
      return fetchWholeResponse(new Request(`http://${HOST}:${JSON.parse(line).port}/metrics`));
    }
    throw new Error("the workerd runtime did not start");
  };
  const [log] = await Promise.all([
    text(errors),
    request().finally(() => workerd.kill("SIGKILL")),
    once(workerd, "close"),
  ]);
  return log;
}
