// Runs the operator CLI (`conclave operate`) against a test deployment.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";

const script = fileURLToPath(new URL("../../apps/cli/conclave.mjs", import.meta.url));

/** The environment variable that enables operator commands on a deployment. */
export const OPERATOR = { CONCLAVE_OPERATOR_TOKEN: "an-operators-token-of-32-bytes-and-more" };

/** The environment variable that gives `conclave operate` the tests' key for encrypting and decrypting backups. */
export const BACKUP_KEY = { CONCLAVE_BACKUP_KEY_FILE: fileURLToPath(new URL("backup_key.txt", import.meta.url)) };

/** Call options that authenticate an RPC as the operator. */
export const AS_OPERATOR = { headers: { authorization: `Bearer ${OPERATOR.CONCLAVE_OPERATOR_TOKEN}` } };

/**
 * Runs `conclave operate` with the arguments `words`, and resolves to its exit code and output. Aborting `signal` kills
 * the process.
 * @param {string} url @param {string[]} words @param {object} [variables] @param {AbortSignal} [signal]
 * @returns {Promise<{ code: unknown, stdout: string, stderr: string }>}
 */
export function runOperator(url, words, variables = {}, signal) {
  const env = {
    ...process.env,
    ...OPERATOR,
    ...BACKUP_KEY,
    CONCLAVE_BACKUP_PUBLIC_KEY: "",
    CONCLAVE_URL: url,
    ...variables,
  };
  return new Promise((resolve) => {
    execFile(process.execPath, [script, "operate", ...words], { env, signal }, (error, stdout, stderr) =>
      resolve({ code: error ? error.code : 0, stdout, stderr }),
    );
  });
}

/**
 * Runs an operator command, asserts that it succeeds, and returns its parsed JSON output.
 * @param {string} url @param {...string} words
 */
export async function operate(url, ...words) {
  const { code, stdout, stderr } = await runOperator(url, [...words, "--json", "--yes"]);
  assert.equal(code, 0, stdout + stderr);
  return JSON.parse(stdout);
}

/**
 * Sends an operator command as a single HTTP request, asserts that it succeeds, and returns the parsed response. It
 * does not spawn a process, so it is cheap enough for polling.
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
 * Returns shard 0's entry in the output of the `status` command.
 * @param {string} url
 */
export async function shardReport(url) {
  /** @type {{ objects: { name: string }[] }} */
  const { objects } = await postCommand(url, "status");
  return objects.find(({ name }) => name === "shard-0");
}
