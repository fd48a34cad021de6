// Queries Cloudflare for the user's account and what is already deployed there.

/** @import { Wrangler } from "./wrangler.mjs" */
import { Failure } from "../shared/failure.mjs";

/**
 * @typedef {{
 *   name: string, type: string, text?: string, json?: unknown, bucket_name?: string, jurisdiction?: string,
 *   class_name?: string, script_name?: string, environment?: string,
 * }} Binding
 * @typedef {{ bindings: Binding[], migrationTag?: string }} DeployedWorker The version of a Worker that serves its
 *   traffic. `migrationTag` is the tag of the last Durable Object migration that was applied.
 */

/** Cloudflare's error codes for a Worker that does not exist, and for one that has no versions. */
const NOTHING_DEPLOYED = [10007, 10222];

/** Matches wrangler's error for an empty list of deployments, which has no code. */
const NO_DEPLOYMENTS = /^The Worker \S+ has no deployments\.$/;

/**
 * Logs in to Cloudflare if necessary, and returns the id of the account to deploy to.
 * @param {Wrangler} wrangler
 * @param {string | undefined} known
 * @param {boolean} mayAsk
 */
export async function chooseAccount(wrangler, known, mayAsk) {
  // Skip the lookup, because a deploy token may not have permission to list accounts.
  if (known && process.env.CLOUDFLARE_API_TOKEN) return known;
  let user = await runJsonQuery(wrangler, "whoami");
  if (user.code !== 0 && mayAsk && (await wrangler.run(["login"])).code === 0)
    user = await runJsonQuery(wrangler, "whoami");
  if (user.code !== 0) {
    throw new Failure(
      `cannot log in to Cloudflare: run \`npx wrangler login\`, or set CLOUDFLARE_API_TOKEN\n${user.stderr}`.trim(),
    );
  }
  /** @type {{ id: string, name: string }[]} */
  const accounts = parseQueryResult(user).accounts;
  if (known || accounts.length === 1) return known || accounts[0].id;
  const list = accounts.map(({ id, name }) => `\n  ${id}  ${name}`).join("");
  throw new Failure(
    `choose a Cloudflare account: set \`account_id\` in wrangler.jsonc, or set CLOUDFLARE_ACCOUNT_ID${list}`,
  );
}

/**
 * Returns the deployed Worker, or `undefined` if nothing is deployed under this name. A Worker can exist without a
 * version, for example after its first deploy has failed.
 * @returns {Promise<DeployedWorker | undefined>}
 */
export async function deployedWorker(/** @type {Wrangler} */ wrangler, /** @type {string} */ name) {
  const status = await runJsonQuery(wrangler, "deployments", "status", `--name=${name}`);
  if (
    status.records.some(({ code = 0, message = "" }) => NOTHING_DEPLOYED.includes(code) || NO_DEPLOYMENTS.test(message))
  )
    return undefined;
  const [{ version_id }] = parseQueryResult(status).versions;
  const { resources } = parseQueryResult(
    await runJsonQuery(wrangler, "versions", "view", version_id, `--name=${name}`),
  );
  return { bindings: resources.bindings ?? [], migrationTag: resources.script_runtime?.migration_tag };
}

/** Returns whether a Worker with these bindings includes the Conclave backend. */
export const hasBackend = (/** @type {Binding[]} */ bindings) =>
  bindings.some((binding) => binding.name === "CONCLAVE_IDENTIFIER");

function runJsonQuery(/** @type {Wrangler} */ wrangler, /** @type {string[]} */ ...args) {
  return wrangler.run([...args, "--json"], { quiet: true });
}

function parseQueryResult(/** @type {Awaited<ReturnType<typeof runJsonQuery>>} */ { code, stdout, stderr }) {
  // wrangler may print other messages around the JSON, for example about a proxy.
  const json = /^\{$.*^\}$/ms.exec(stdout);
  if (code !== 0 || !json)
    throw new Failure(`cannot read your Cloudflare account; nothing was changed\n${stderr || stdout}`.trim());
  return JSON.parse(json[0]);
}
