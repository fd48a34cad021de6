// Runs the operator's command line against a test deployment.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";

const script = fileURLToPath(new URL("../../apps/cli/conclave.mjs", import.meta.url));

/** The variable that enables the operator's commands. */
export const OPERATOR = { CONCLAVE_OPERATOR_TOKEN: "an-operators-token-of-32-bytes-and-more" };

/** The options of an RPC that only the operator may call. */
export const AS_OPERATOR = { headers: { authorization: `Bearer ${OPERATOR.CONCLAVE_OPERATOR_TOKEN}` } };

/**
 * Runs the command line, and resolves to its exit code and output. `signal` ends the process.
 * @param {string} url @param {string[]} words @param {object} [variables] @param {AbortSignal} [signal]
 * @returns {Promise<{ code: unknown, stdout: string, stderr: string }>}
 */
export function runOperator(url, words, variables = {}, signal) {
  const env = { ...process.env, ...OPERATOR, CONCLAVE_URL: url, ...variables };
  return new Promise((resolve) => {
    execFile(process.execPath, [script, "operate", ...words], { env, signal }, (error, stdout, stderr) =>
      resolve({ code: error ? error.code : 0, stdout, stderr }),
    );
  });
}

/**
 * Runs a command that must succeed, and returns its result.
 * @param {string} url @param {...string} words
 */
export async function operate(url, ...words) {
  const { code, stdout, stderr } = await runOperator(url, [...words, "--json", "--yes"]);
  assert.equal(code, 0, stdout + stderr);
  return JSON.parse(stdout);
}

/**
 * Posts one request of a command, which must succeed, and returns the answer. Starts no process, so it suits polling.
 * @param {string} url @param {string} command @param {object} [body]
 */
export async function postCommand(url, command, body) {
  const response = await fetch(`${url}/operator/${command}`, {
    ...AS_OPERATOR,
    method: "POST",
    body: JSON.stringify(body),
  });
  assert.equal(response.status, 200);
  return response.json();
}

/**
 * Returns the entry of shard 0 in `status`.
 * @param {string} url
 */
export async function shardReport(url) {
  /** @type {{ objects: { name: string }[] }} */
  const { objects } = await postCommand(url, "status");
  return objects.find(({ name }) => name === "shard-0");
}
