// `conclave deploy`: creates or upgrades a deployment on the user's Cloudflare account. See docs/deploy.md.

import fs from "node:fs";
import path from "node:path";
import { defineCommand } from "../shared/command_line.mjs";
import { Failure, UsageFailure } from "../shared/failure.mjs";
import { scratchFolder, writeJson, writePrivately } from "../shared/files.mjs";
import { APP } from "../shared/package.mjs";
import { keepSecrets, secretsFile } from "../shared/secrets.mjs";
import { checkVariables } from "../shared/variable_check.mjs";
import { servesPublicAddress } from "../shared/variables.mjs";
import { checkSameDeployment, chooseAccount, deployedBindings } from "./account.mjs";
import { prepareSecrets } from "./new_secrets.mjs";
import { JURISDICTIONS, LOCATIONS, checkAgainst, newSettings } from "./questions.mjs";
import { SETTINGS_FILE, createSettings, readSettings } from "./settings.mjs";
import { Wrangler } from "./wrangler.mjs";

const PLAN = `Your account needs Cloudflare's Workers Paid plan. A Worker's CPU limit covers the whole life of a WebSocket, so the
free plan's 10 ms would end every connection.`;

export const main = defineCommand(
  {
    about: "Puts the backend, the site and the folder `app` on your Cloudflare account. Run it again to upgrade.",
    options: {
      name: {
        type: "string",
        usage: "--name NAME",
        help: "The first part of the address [default: this folder's name]",
      },
      access: {
        type: "string",
        usage: "--access key|open",
        help: "Who may call: people with a key, or anybody [default: key]",
      },
      location: {
        type: "string",
        usage: "--location REGION",
        help: `Where the data lives: ${LOCATIONS.join(", ")} [default: any]`,
      },
      jurisdiction: {
        type: "string",
        usage: "--jurisdiction AREA",
        help: `Where the data must stay: ${JURISDICTIONS.join(", ")} [default: none]`,
      },
      account: {
        type: "string",
        usage: "--account ID",
        help: "The Cloudflare account [default: $CLOUDFLARE_ACCOUNT_ID, or your only one]",
      },
      identifier: {
        type: "string",
        usage: "--identifier TEXT",
        help: "What clients tie their stores to [default: the name and a random ending]",
      },
      shards: {
        type: "string",
        usage: "--shards N",
        help: "How many objects store the topics; it cannot change later [default: 1]",
      },
      var: {
        type: "string",
        multiple: true,
        usage: "--var NAME=VALUE",
        help: "Another variable of the backend, not a secret. Repeatable",
      },
      yes: { type: "boolean", short: "y", usage: "-y, --yes", help: "Ask nothing, and use the defaults" },
      "dry-run": {
        type: "boolean",
        usage: "--dry-run",
        help: "Show what would be uploaded. Needs no account, and saves nothing",
      },
    },
    details: `${PLAN}\n\nThe first deploy saves its settings in ${SETTINGS_FILE}. Edit that file for later changes.`,
  },
  async (options) => {
    const wrangler = new Wrangler();
    const mayAsk = Boolean(process.stdin.isTTY) && !options.yes;
    const saved = readSettings();
    if (saved) checkAgainst(saved, options);
    else if (!mayAsk && !options.yes && !options["dry-run"]) {
      throw new UsageFailure(
        "the first deploy asks questions; run it in a terminal, or give the answers as options and add --yes",
      );
    }
    console.error(PLAN);
    const settings = saved ?? (await newSettings(options, mayAsk));
    if (!servesPublicAddress(settings.vars)) {
      throw new Failure(
        `the deployment would refuse every call; set CONCLAVE_AUTH_ENABLED or CONCLAVE_OPEN to "true" in ${SETTINGS_FILE}`,
      );
    }
    await checkVariables(settings.vars);
    if (options["dry-run"]) {
      wrangler.configure(settings);
      return (await wrangler.run(["deploy", "--dry-run"])).code;
    }

    console.error("Looking at your Cloudflare account …");
    settings.account_id = await chooseAccount(
      wrangler,
      settings.account_id ?? options.account ?? process.env.CLOUDFLARE_ACCOUNT_ID,
      mayAsk,
    );
    wrangler.configure(settings);
    const deployed = await deployedBindings(wrangler);
    if (deployed && !saved) {
      throw new Failure(`your account already has a Worker named "${settings.name}". Choose another --name.
To upgrade that Worker instead, copy its ${SETTINGS_FILE} or wrangler.toml into this folder as ${SETTINGS_FILE}.`);
    }
    if (deployed) checkSameDeployment(settings, deployed);
    // Settings and secrets are saved first, because an upload can succeed although its answer is lost.
    if (!saved) createSettings(settings);
    const { kept, missing } = prepareSecrets(settings, deployed);
    const origins = await upload(wrangler, missing);
    keepSecrets(settings.name, { ...kept, origins });

    console.log(`\n"${settings.name}" is deployed. Its settings are in ${SETTINGS_FILE}: commit that file.`);
    if (missing)
      console.log(
        `Its new secrets (${Object.keys(missing).join(", ")}) are in ${secretsFile(settings.name)}: keep a copy.`,
      );
    if (origins.length > 0) {
      console.log(
        `\n  Open it   ${origins[0]}/${fs.existsSync(APP) ? `${APP}/` : ""}\n  Check it  npx conclave operate status --url ${origins[0]}\n`,
      );
    }
  },
);

/** Uploads the Worker together with its secrets, so that it never runs without them. Returns its addresses. */
async function upload(/** @type {Wrangler} */ wrangler, /** @type {object | undefined} */ secrets) {
  const file = path.join(scratchFolder(), "secrets.json");
  if (secrets) writeJson(file, secrets, writePrivately);
  const { code, records } = await wrangler.run(["deploy", ...(secrets ? [`--secrets-file=${file}`] : [])]);
  const targets = records.find((record) => record.targets)?.targets;
  if (code !== 0 || !targets)
    throw new Failure(
      "the deploy did not finish; see wrangler's message above. You can safely run this command again.",
    );
  const urls = targets.map((target) => target.replace(/^(\S+) \(custom domain.*/, "https://$1"));
  return urls.filter((url) => url.startsWith("https://") && URL.canParse(url)).map((url) => new URL(url).origin);
}
