// Asks Cloudflare who the user is and what already runs there, so that a deploy never cuts a deployment off from its data.

/** @import { Settings } from "./settings.mjs" */
/** @import { Wrangler } from "./wrangler.mjs" */
import { Failure } from "../shared/failure.mjs";

/** @typedef {{ name: string, type: string, text?: string, json?: unknown, bucket_name?: string, class_name?: string }} Binding */

/** Cloudflare's error code for a Worker that does not exist. */
const NO_SUCH_WORKER = 10007;

/** If one of these changes, the objects refuse every call. */
const PERMANENT = ["CONCLAVE_IDENTIFIER", "CONCLAVE_JURISDICTION"];

/** The bindings of the objects that have the data. */
const OBJECTS = ["ConclaveRegistry", "ConclaveSequencer", "ConclaveShard"];

/**
 * Logs in if necessary, and returns the id of the account.
 * @param {Wrangler} wrangler @param {string | undefined} known @param {boolean} mayAsk
 */
export async function chooseAccount(wrangler, known, mayAsk) {
  // A token for deploying may lack the right to list accounts.
  if (known && process.env.CLOUDFLARE_API_TOKEN) return known;
  let user = await query(wrangler, "whoami");
  if (user.code !== 0 && mayAsk && (await wrangler.run(["login"])).code === 0) user = await query(wrangler, "whoami");
  if (user.code !== 0) {
    throw new Failure(
      `cannot log in to Cloudflare: run \`npx wrangler login\`, or set CLOUDFLARE_API_TOKEN\n${user.stderr}`.trim(),
    );
  }
  /** @type {{ id: string, name: string }[]} */
  const accounts = resultOf(user).accounts;
  if (known || accounts.length === 1) return known || accounts[0].id;
  const list = accounts.map(({ id, name }) => `\n  ${id}  ${name}`).join("");
  throw new Failure(
    `choose a Cloudflare account: set \`account_id\` in wrangler.jsonc, or CLOUDFLARE_ACCOUNT_ID${list}`,
  );
}

/** @returns {Promise<Binding[] | undefined>} The bindings of the running Worker, or nothing if there is no such Worker. */
export async function deployedBindings(/** @type {Wrangler} */ wrangler, /** @type {string} */ name) {
  const status = await query(wrangler, "deployments", "status", `--name=${name}`);
  if (status.records.some(({ code }) => code === NO_SUCH_WORKER)) return undefined;
  const [{ version_id }] = resultOf(status).versions;
  return resultOf(await query(wrangler, "versions", "view", version_id, `--name=${name}`)).resources.bindings ?? [];
}

/** Whether a Worker with these bindings has the backend in it. */
export const hasBackend = (/** @type {Binding[]} */ bindings) =>
  bindings.some((binding) => binding.name === "CONCLAVE_IDENTIFIER");

/** Fails unless the settings describe the data of the running backend. */
export function checkSameDeployment(/** @type {Settings} */ settings, /** @type {Binding[]} */ bindings) {
  const { file, name, vars, r2_buckets } = settings;
  const running = (/** @type {string} */ wanted) => bindings.find((binding) => binding.name === wanted);
  for (const variable of PERMANENT) {
    const deployed = String(running(variable)?.text ?? running(variable)?.json ?? "");
    if (deployed !== String(vars[variable] ?? "")) {
      throw new Failure(
        `${variable} cannot change, because the data of "${name}" is tied to it; set it to "${deployed}" in ${file}`,
      );
    }
  }
  for (const binding of OBJECTS) {
    const className = running(binding)?.class_name;
    if (className !== undefined && !keepsClass(settings, binding, className))
      throw new Failure(`"${name}" keeps data in the class ${className}; bind it as ${binding} in ${file}`);
  }
  const bucket = running("ConclaveArchive")?.bucket_name;
  if (bucket !== undefined && r2_buckets.find(({ binding }) => binding === "ConclaveArchive")?.bucket_name !== bucket) {
    throw new Failure(
      `"${name}" keeps data in the bucket ${bucket}; bind it as ConclaveArchive under \`r2_buckets\` in ${file}`,
    );
  }
}

/**
 * Whether `binding` will still lead to the objects of `className`.
 * @param {Settings} settings @param {string} binding @param {string} className
 */
function keepsClass({ durable_objects, migrations }, binding, className) {
  const bound = durable_objects.bindings.find(({ name }) => name === binding)?.class_name;
  const renamings = migrations.flatMap((migration) => migration.renamed_classes ?? []);
  return bound === className || renamings.some(({ from, to }) => from === className && to === bound);
}

function query(/** @type {Wrangler} */ wrangler, /** @type {string[]} */ ...words) {
  return wrangler.run([...words, "--json"], { quiet: true });
}

function resultOf(/** @type {Awaited<ReturnType<typeof query>>} */ { code, stdout, stderr }) {
  // wrangler may print notices around the JSON, about a proxy for example.
  const json = /^\{$.*^\}$/ms.exec(stdout);
  if (code !== 0 || !json)
    throw new Failure(`cannot read your Cloudflare account; nothing was changed\n${stderr || stdout}`.trim());
  return JSON.parse(json[0]);
}
