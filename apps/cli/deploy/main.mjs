// `conclave deploy`: checks the user's project, then runs `wrangler deploy` with the backend's secrets. See
// docs/deploy.md.

/** @import { Binding } from "./account.mjs" */
/** @import { Settings } from "./settings.mjs" */
import path from "node:path";
import { defineCommand } from "../shared/command_line.mjs";
import { Failure } from "../shared/failure.mjs";
import { createTempFolder, writeJson, writePrivately } from "../shared/files.mjs";
import { findWrangler } from "../shared/project_wrangler.mjs";
import { saveSecrets, secretsFile } from "../shared/secrets.mjs";
import { confirm } from "../shared/terminal.mjs";
import { checkVariables } from "../shared/variable_check.mjs";
import { servesPublicAddress } from "../shared/variables.mjs";
import { checkSameDeployment, chooseAccount, deployedBindings, hasBackend } from "./account.mjs";
import { prepareSecrets } from "./new_secrets.mjs";
import { missingCompatibilityFlags, readSettings } from "./settings.mjs";
import { Wrangler } from "./wrangler.mjs";

const PLAN = `Conclave requires Cloudflare's Workers Paid plan. A Worker's CPU limit applies to the entire lifetime of a WebSocket,
so the free plan's limit of 10 ms would terminate every connection.`;

/** Cloudflare's error code for an upload that sets `limits.cpu_ms` on the free plan. */
const CPU_LIMIT_NEEDS_PAID_PLAN = 100328;

export const main = defineCommand(
  {
    about:
      "Checks your wrangler.jsonc, generates the backend's secrets, and runs `wrangler deploy`. Run it again to upgrade.",
    options: {
      config: {
        type: "string",
        usage: "--config FILE",
        help: "Path to the wrangler configuration [default: wrangler.jsonc]",
      },
      env: { type: "string", usage: "--env NAME", help: "Environment to use from that configuration" },
      yes: { type: "boolean", short: "y", usage: "-y, --yes", help: "Skip all prompts" },
      "dry-run": {
        type: "boolean",
        usage: "--dry-run",
        help: "Show what would be uploaded, without using an account or saving anything",
      },
    },
    details: PLAN,
  },
  async ({ config, env, yes, "dry-run": isDryRun }) => {
    const { script, load } = findWrangler(config && path.dirname(config));
    const settings = readSettings(load(), { config, env });
    await checkVariables(settings.vars);
    for (const flag of missingCompatibilityFlags(settings))
      console.error(`warning: add "${flag}" to \`compatibility_flags\` in ${settings.file}`);
    const flags = config ? [`--config=${config}`] : [];
    const deploy = ["deploy", ...(env ? [`--env=${env}`] : [])];
    if (isDryRun) {
      console.error(firstDeployNotes(settings, undefined));
      return (await new Wrangler(script, flags).run([...deploy, "--dry-run"])).code;
    }

    console.error("Checking your Cloudflare account …");
    const known = settings.account_id ?? process.env.CLOUDFLARE_ACCOUNT_ID;
    settings.account_id = await chooseAccount(new Wrangler(script, []), known, Boolean(process.stdin.isTTY) && !yes);
    const wrangler = new Wrangler(script, flags, settings.account_id);
    const deployed = await deployedBindings(wrangler, settings.name);
    const backend = deployed && hasBackend(deployed) ? deployed : undefined;
    if (backend) checkSameDeployment(settings, backend);
    else if (yes) console.error(firstDeployNotes(settings, deployed));
    else await confirm(firstDeployNotes(settings, deployed), "deploy");
    // Save the secrets first, because the upload can succeed even if its response is lost.
    const { kept, missing } = prepareSecrets(settings, deployed ?? [], backend === undefined);
    const origins = await upload(wrangler, deploy, missing);
    saveSecrets(settings.name, { ...kept, origins });

    console.log(`\nDeployed "${settings.name}".`);
    if (missing)
      console.log(
        `Saved its new secrets (${Object.keys(missing).join(", ")}) to ${secretsFile(settings.name)}. Keep a copy of this file.`,
      );
    if (origins.length > 0) {
      console.log(`\n  Open it   ${origins[0]}/\n  Check it  npx conclave check ${origins[0]}/conclave`);
      console.log(
        "            (replace /conclave if you gave routeConclave another prefix; see --help to test with a login or an agent)\n",
      );
    }
  },
);

/**
 * Returns the notes that the user must read before the backend's first deploy. `existing` holds the bindings of a
 * Worker that already has this name, if any.
 */
function firstDeployNotes(/** @type {Settings} */ { file, name, vars }, /** @type {Binding[] | undefined} */ existing) {
  const notes = [
    PLAN,
    existing &&
      `Your account already has a Worker named "${name}" that does not use Conclave. Deploying will replace its code.`,
    !vars.CONCLAVE_LOCATION_HINT &&
      !vars.CONCLAVE_JURISDICTION &&
      `Your data will be stored near the first caller and cannot be moved later. To choose a location, set CONCLAVE_LOCATION_HINT in ${file} before deploying.`,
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
 * @param {object | undefined} secrets
 */
async function upload(wrangler, deploy, secrets) {
  const file = path.join(createTempFolder(), "secrets.json");
  if (secrets) writeJson(file, secrets, writePrivately);
  const { code, records } = await wrangler.run([...deploy, ...(secrets ? [`--secrets-file=${file}`] : [])]);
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
