// Asks Cloudflare who the user is and what already runs there, so that a deploy never cuts a deployment off from its data.

/** @import { Settings } from "./settings.mjs" */
/** @import { Wrangler } from "./wrangler.mjs" */
import { Failure, UsageFailure } from "../shared/failure.mjs";
import { askFor, oneOf } from "./questions.mjs";
import { SETTINGS_FILE } from "./settings.mjs";

/** @typedef {{ name: string, type: string, text?: string, json?: unknown, bucket_name?: string }} Binding */

/** Cloudflare's error code for a Worker that does not exist. */
const NO_SUCH_WORKER = 10007;

/** If one of these changes, the objects refuse every call. */
const PERMANENT = ["CONCLAVE_IDENTIFIER", "CONCLAVE_JURISDICTION"];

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
      `cannot log in to Cloudflare: run \`npx conclave wrangler login\`, or set CLOUDFLARE_API_TOKEN\n${user.stderr}`.trim(),
    );
  }
  /** @type {{ id: string, name: string }[]} */
  const accounts = resultOf(user).accounts;
  if (known || accounts.length === 1) return known || accounts[0].id;
  const list = accounts.map(({ id, name }, at) => `\n  ${at + 1}  ${name} (${id})`).join("");
  if (!mayAsk || accounts.length === 0)
    throw new UsageFailure(`give the id of your Cloudflare account with --account${list}`);
  const number = await askFor(`Which Cloudflare account?${list}`, oneOf(accounts.map((_, at) => String(at + 1))), "1");
  return accounts[Number(number) - 1].id;
}

/** @returns {Promise<Binding[] | undefined>} The bindings of the running Worker, or nothing if there is no such Worker. */
export async function deployedBindings(/** @type {Wrangler} */ wrangler) {
  const status = await query(wrangler, "deployments", "status");
  if (status.records.some(({ code }) => code === NO_SUCH_WORKER)) return undefined;
  return (
    resultOf(await query(wrangler, "versions", "view", resultOf(status).versions[0].version_id)).resources.bindings ??
    []
  );
}

/** Fails unless the saved settings describe the running Worker's data. */
export function checkSameDeployment(
  /** @type {Settings} */ { name, vars, r2_buckets = [] },
  /** @type {Binding[]} */ bindings,
) {
  if (!bindings.some((binding) => binding.name === "CONCLAVE_IDENTIFIER")) {
    throw new Failure(`your Worker "${name}" is not a Conclave deployment; choose another name in ${SETTINGS_FILE}`);
  }
  for (const variable of PERMANENT) {
    const binding = bindings.find((binding) => binding.name === variable);
    const deployed = String(binding?.text ?? binding?.json ?? "");
    if (deployed !== String(vars[variable] ?? "")) {
      throw new Failure(
        `${variable} cannot change, because the data of "${name}" is tied to it; set it to "${deployed}" in ${SETTINGS_FILE}`,
      );
    }
  }
  for (const bucket of bindings.filter(({ type }) => type === "r2_bucket")) {
    if (!r2_buckets.some(({ binding, bucket_name }) => binding === bucket.name && bucket_name === bucket.bucket_name)) {
      throw new Failure(
        `"${name}" keeps data in the bucket ${bucket.bucket_name}; bind it as ${bucket.name} under [[r2_buckets]] in ${SETTINGS_FILE}`,
      );
    }
  }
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
