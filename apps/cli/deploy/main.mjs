// `conclave deploy`: checks the user's project, then runs `wrangler deploy` with the backend's secrets, and pins
// the Registry's key. See docs/deploy.md.

/** @import { DeployedWorker } from "./account.mjs" */
/** @import { PinPlan } from "./pin_plan.mjs" */
/** @import { Settings } from "./settings.mjs" */
import path from "node:path";
import { EXIT, defineCommand } from "../shared/command_line.mjs";
import { Failure, parseSecureUrl } from "../shared/failure.mjs";
import { createTempFolder, writeJson, writePrivately } from "../shared/files.mjs";
import { findWrangler } from "../shared/project_wrangler.mjs";
import { saveSecrets, secretsFile } from "../shared/secrets.mjs";
import { confirm } from "../shared/terminal.mjs";
import { checkVariables } from "../shared/variable_check.mjs";
import { servesPublicAddress } from "../shared/variables.mjs";
import { chooseAccount, deployedWorker, hasBackend } from "./account.mjs";
import { checkSameDeployment } from "./data_guard.mjs";
import { entriesWithSameIdentifier, keyFile, recordKey, recordedKey } from "./key_file.mjs";
import { prepareSecrets } from "./new_secrets.mjs";
import { PIN, planPin } from "./pin_plan.mjs";
import { fetchRegistryKey } from "./registry_key.mjs";
import { codeUpdateFlags, missingCompatibilityFlags, readSettings } from "./settings.mjs";
import { Wrangler } from "./wrangler.mjs";

const PLAN = `Conclave requires Cloudflare's Workers Paid plan. A Worker's CPU limit applies to the entire lifetime of a WebSocket,
so the free plan's limit of 10 ms would terminate every connection.`;

/** Cloudflare's error code for an upload that sets `limits.cpu_ms` on the free plan. */
const CPU_LIMIT_NEEDS_PAID_PLAN = 100328;

export const main = defineCommand(
  {
    about:
      "Checks your wrangler.jsonc, generates the backend's secrets, runs `wrangler deploy`, and pins the Registry's key. Run it again to upgrade.",
    options: {
      config: {
        type: "string",
        usage: "--config FILE",
        help: "Path to the wrangler configuration [default: wrangler.jsonc]",
      },
      env: { type: "string", usage: "--env NAME", help: "Environment to use from that configuration" },
      url: {
        type: "string",
        usage: "--url URL",
        help: "Address at which to ask the backend for its key [default: the Worker's address, or /conclave under it]",
      },
      yes: { type: "boolean", short: "y", usage: "-y, --yes", help: "Skip all prompts" },
      "dry-run": {
        type: "boolean",
        usage: "--dry-run",
        help: "Show what would be uploaded, without using an account or saving anything",
      },
    },
    details: `${PLAN}\n\nExits with ${EXIT.warnings} if the Worker was deployed but the Registry's key could not be pinned.`,
  },
  async ({ config, env, url, yes, "dry-run": isDryRun }) => {
    if (url !== undefined) parseSecureUrl(url, "--url");
    const { script, load } = findWrangler(config && path.dirname(config));
    const settings = readSettings(load(), { config, env });
    await checkVariables(settings.vars);
    for (const flag of missingCompatibilityFlags(settings))
      console.error(`warning: add "${flag}" to \`compatibility_flags\` in ${settings.file}`);
    const flags = config ? [`--config=${config}`] : [];
    const deploy = ["deploy", ...codeUpdateFlags(settings), ...(env ? [`--env=${env}`] : [])];
    if (isDryRun) {
      console.error(firstDeployNotes(settings));
      return (await new Wrangler(script, flags).run([...deploy, "--dry-run"])).code;
    }

    console.error("Checking your Cloudflare account …");
    const known = settings.account_id ?? process.env.CLOUDFLARE_ACCOUNT_ID;
    settings.account_id = await chooseAccount(new Wrangler(script, []), known, Boolean(process.stdin.isTTY) && !yes);
    const wrangler = new Wrangler(script, flags, settings.account_id);
    const account = Wrangler.forAccount(script, settings);
    const deployed = await deployedWorker(account, settings.name);
    const bindings = deployed?.bindings ?? [];
    const backend = hasBackend(bindings) ? deployed : undefined;
    const pin = planPin(settings, bindings, recordedKey(settings));
    if (backend) checkSameDeployment(settings, backend);
    else if (yes) console.error(firstDeployNotes(settings, deployed, pin));
    else await confirm(firstDeployNotes(settings, deployed, pin), "deploy");
    // Save the secrets first, because the upload can succeed even if its response is lost.
    const { kept, missing } = prepareSecrets(settings, bindings, backend === undefined);
    const origins = await upload(wrangler, deploy, { ...missing, ...(pin.action === "upload" && { [PIN]: pin.key }) });
    saveSecrets(settings.name, { ...kept, origins });

    console.log(`\nDeployed "${settings.name}".`);
    if (Object.keys(missing).length > 0)
      console.log(
        `Saved its new secrets (${Object.keys(missing).join(", ")}) to ${secretsFile(settings.name)}. Keep a copy of this file.`,
      );
    const token =
      missing.CONCLAVE_OPERATOR_TOKEN || process.env.CONCLAVE_OPERATOR_TOKEN || kept.secrets.CONCLAVE_OPERATOR_TOKEN;
    const isPinned = await completePin(account, settings, pin, { urls: url ? [url] : origins, token });
    if (origins.length > 0) {
      console.log(`\n  Open it   ${origins[0]}/\n  Check it  npx conclave check ${origins[0]}/conclave`);
      console.log(
        "            (replace /conclave if you gave routeConclave another prefix; see --help to test with a login or an agent)\n",
      );
    }
    return isPinned ? EXIT.done : EXIT.warnings;
  },
);

/**
 * Carries out the part of `plan` that follows the upload. Returns `false` if the key could not be pinned.
 * @param {Wrangler} wrangler
 * @param {Settings} settings
 * @param {PinPlan} plan
 * @param {{ urls: string[], token: string | undefined }} backend The backend's possible addresses and operator token.
 */
async function completePin(wrangler, settings, plan, { urls, token }) {
  if (plan.action === "none") return true;
  const mustPin = plan.action === "fetch" && !plan.isPinned;
  try {
    const identifier = String(settings.vars.CONCLAVE_IDENTIFIER);
    const key = plan.action === "fetch" ? await fetchRegistryKey(urls, identifier, token) : plan.key;
    // Record the key first, so that the next deploy can pin it if this one is interrupted.
    if (recordKey(settings, key)) console.log(`Recorded the Registry's key in ${keyFile(settings)}. Commit this file.`);
    if (!mustPin) return true;
    const put = await wrangler.run(["secret", "put", PIN, `--name=${settings.name}`], { quiet: true, input: key });
    if (put.code !== 0) throw new Failure(`wrangler could not set ${PIN}\n${put.stderr}`.trim());
    console.log("Pinned the key, so that the deployment waits for a restore if it ever loses its data.");
    return true;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const state = mustPin ? "is not pinned" : `is pinned, but is not recorded in ${keyFile(settings)}`;
    console.error(
      `warning: the Registry's key of "${settings.name}" ${state}: ${error.message}\nFix this and deploy again.`,
    );
    return !mustPin;
  }
}

/**
 * Returns the notes that the user must read before the backend's first deploy.
 * @param {Settings} settings
 * @param {DeployedWorker} [existing] The Worker that already has this name, if any.
 * @param {PinPlan} [pin]
 */
function firstDeployNotes(settings, existing, pin) {
  const { file, name, vars } = settings;
  const namesake = pin?.action === "fetch" && !pin.isPinned && entriesWithSameIdentifier(settings).at(0);
  const notes = [
    PLAN,
    existing &&
      `Your account already has a Worker named "${name}" that does not use Conclave. Deploying will replace its code.`,
    pin?.action === "upload" &&
      `${keyFile(settings)} has a key for "${name}", so the deployment will wait for you to restore a backup. To start afresh instead, remove that entry before deploying.`,
    namesake &&
      `This creates an empty deployment with a new key, although the Worker "${namesake.worker}" in the account ${namesake.account} has the same identifier. To restore its backup here, first change its entry in ${keyFile(settings)} to this Worker and account.`,
    !vars.CONCLAVE_LOCATION_HINT &&
      !vars.CONCLAVE_JURISDICTION &&
      `Your data will be stored near this machine, which is its first caller, and cannot be moved later. To choose a location, set CONCLAVE_LOCATION_HINT in ${file} before deploying.`,
    !servesPublicAddress(vars) &&
      "Only callers that your `authenticate` accepts will be served. If you do not use `authenticate`, set CONCLAVE_AUTH_ENABLED or CONCLAVE_ALLOW_ANONYMOUS.",
  ];
  return notes.filter(Boolean).join("\n");
}

/**
 * Uploads the Worker together with its secrets, so that it never runs without them. Returns the origins at which it is
 * served.
 * @param {Wrangler} wrangler
 * @param {string[]} deploy
 * @param {Record<string, string>} secrets
 */
async function upload(wrangler, deploy, secrets) {
  const file = path.join(createTempFolder(), "secrets.json");
  const hasSecrets = Object.keys(secrets).length > 0;
  if (hasSecrets) writeJson(file, secrets, writePrivately);
  const { code, records } = await wrangler.run([...deploy, ...(hasSecrets ? [`--secrets-file=${file}`] : [])]);
  if (records.some((record) => record.code === CPU_LIMIT_NEEDS_PAID_PLAN)) {
    throw new Failure(
      "your account is on the free plan; upgrade to the Workers Paid plan and run this command again. Do not remove `limits.cpu_ms` as a workaround: the free plan's CPU limit of 10 ms would terminate every connection.",
    );
  }
  const targets = records.find((record) => record.targets)?.targets;
  if (code !== 0 || !targets)
    throw new Failure(
      "the deploy did not finish; see wrangler's message above. You can safely run this command again.",
    );
  const urls = targets.map((target) => target.replace(/^(\S+) \(custom domain.*/, "https://$1"));
  return urls.filter((url) => url.startsWith("https://") && URL.canParse(url)).map((url) => new URL(url).origin);
}
