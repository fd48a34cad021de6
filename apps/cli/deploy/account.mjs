// Queries Cloudflare for the user's account and what is already deployed there, so that a deploy never cuts a
// deployment off from its data.

/** @import { Settings } from "./settings.mjs" */
/** @import { Wrangler } from "./wrangler.mjs" */
import { Failure } from "../shared/failure.mjs";

/**
 * @typedef {{ name: string, type: string, text?: string, json?: unknown, bucket_name?: string, class_name?: string }}
 *   Binding
 */

/** Cloudflare's error code for a Worker that does not exist. */
const NO_SUCH_WORKER = 10007;

/** The variables that must never change after the first deploy. If one does, the Durable Objects reject every call. */
const IMMUTABLE_VARIABLES = ["CONCLAVE_IDENTIFIER", "CONCLAVE_JURISDICTION"];

/** The bindings of the Durable Objects that store the deployment's data. */
const DATA_BINDINGS = ["ConclaveRegistry", "ConclaveSequencer", "ConclaveShard"];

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
 * @returns {Promise<Binding[] | undefined>} The bindings of the deployed Worker, or `undefined` if no Worker has this
 *   name.
 */
export async function deployedBindings(/** @type {Wrangler} */ wrangler, /** @type {string} */ name) {
  const status = await runJsonQuery(wrangler, "deployments", "status", `--name=${name}`);
  if (status.records.some(({ code }) => code === NO_SUCH_WORKER)) return undefined;
  const [{ version_id }] = parseQueryResult(status).versions;
  return (
    parseQueryResult(await runJsonQuery(wrangler, "versions", "view", version_id, `--name=${name}`)).resources
      .bindings ?? []
  );
}

/** Returns whether a Worker with these bindings includes the Conclave backend. */
export const hasBackend = (/** @type {Binding[]} */ bindings) =>
  bindings.some((binding) => binding.name === "CONCLAVE_IDENTIFIER");

/**
 * Throws if the new settings would cut the deployed backend off from its data, by changing its identifier,
 * jurisdiction, Durable Object classes or archive bucket.
 */
export function checkSameDeployment(/** @type {Settings} */ settings, /** @type {Binding[]} */ bindings) {
  const { file, name, vars, r2_buckets } = settings;
  const findBinding = (/** @type {string} */ wanted) => bindings.find((binding) => binding.name === wanted);
  for (const variable of IMMUTABLE_VARIABLES) {
    const deployed = String(findBinding(variable)?.text ?? findBinding(variable)?.json ?? "");
    if (deployed !== String(vars[variable] ?? "")) {
      throw new Failure(
        `${variable} cannot change, because the data of "${name}" is tied to it; set it to "${deployed}" in ${file}`,
      );
    }
  }
  for (const binding of DATA_BINDINGS) {
    const className = findBinding(binding)?.class_name;
    if (className !== undefined && !bindingKeepsClass(settings, binding, className))
      throw new Failure(`"${name}" has existing data in the class ${className}; bind it as ${binding} in ${file}`);
  }
  const bucket = findBinding("ConclaveArchive")?.bucket_name;
  if (bucket !== undefined && r2_buckets.find(({ binding }) => binding === "ConclaveArchive")?.bucket_name !== bucket) {
    throw new Failure(
      `"${name}" has existing data in the bucket ${bucket}; bind it as ConclaveArchive under \`r2_buckets\` in ${file}`,
    );
  }
}

/**
 * Returns whether `binding` will still refer to the Durable Objects of `className` after the deploy, allowing for
 * renamed classes.
 * @param {Settings} settings
 * @param {string} binding
 * @param {string} className
 */
function bindingKeepsClass({ durable_objects, migrations }, binding, className) {
  const bound = durable_objects.bindings.find(({ name }) => name === binding)?.class_name;
  const renamings = migrations.flatMap((migration) => migration.renamed_classes ?? []);
  return bound === className || renamings.some(({ from, to }) => from === className && to === bound);
}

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
